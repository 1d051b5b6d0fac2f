package cache

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

func (c *cache) calls() []admincalls.Call {
	return admincalls.Group("Response cache", []admincalls.Call{
		{
			Pattern: "POST /v1/features/cache/purge", ID: "purgeCache",
			Roles: admincalls.Write | admincalls.Purge,
			Needs: datastate.Empty,
			About: "Remove a route's responses from the cache of all nodes. If the wait times out, the late nodes " +
				"are listed in `unconfirmed`.",
			Body: api.PurgeRequest{}, Result: api.Purge{},
			Statuses: admincalls.Statuses{
				404: "No route with this name has a cache.",
				422: "A field is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.Names("route", func(result api.Purge) string { return result.Route }),
			Handle: admincalls.WithDecoder(c.purge),
		},
	})
}
