package routes

import (
	"encoding/json"

	"github.com/meshgw/meshgw/routetable"
)

// upstreamFlag names the source of the routes in errors and in the history.
const upstreamFlag = "--upstream"

// upstreamRoutes returns a route file that sends all requests to a service with these URLs.
func upstreamRoutes(urls []string) []byte {
	u := routetable.Upstream{Name: "upstream"}
	for _, url := range urls {
		u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: url})
	}
	content, err := json.Marshal(routetable.Spec{
		Upstreams: []routetable.Upstream{u},
		Routes:    []routetable.Route{{Name: "all", Upstream: u.Name}},
	})
	if err != nil {
		panic(err) // strings can always be encoded
	}
	return content
}
