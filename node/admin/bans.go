package admin

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Bans manages the bans of the mesh. It must be safe for concurrent use. Errors are
// *api.Problem.
type Bans interface {
	Bans() []api.Ban
	Ban(r api.BanRequest, by string) (api.Ban, error)
	Unban(cidr, by string) (api.Ban, error)
}

func (s *Server) banCalls() []admincalls.Call {
	return admincalls.Group("Bans", []admincalls.Call{
		{
			Pattern: "GET /v1/bans", ID: "listBans", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the active bans.",
			Result: []api.Ban{},
			Handle: show(s.node, Bans.Bans),
		},
		{
			Pattern: "POST /v1/bans", ID: "addBan", Roles: admincalls.Write,
			Needs:  datastate.Empty,
			About:  "Ban an address or network on all nodes. The ban replaces an earlier ban of the same network.",
			Params: admincalls.WaitParams(),
			Body:   api.BanRequest{}, Result: api.Ban{},
			Statuses: admincalls.Statuses{
				409: "The mesh has the maximum number of bans.",
				422: "The network or the duration is invalid.",
				507: admincalls.DiskFull,
			},
			Handle: s.thenWait(onBody(s.node, func(n Bans, r *request, ask api.BanRequest) (any, error) {
				return n.Ban(ask, r.Caller.Name)
			})),
		},
		{
			Pattern: "POST /v1/bans/remove", ID: "removeBan", Roles: admincalls.Write,
			Needs:  datastate.Incomplete,
			About:  "Lift a ban before it ends.",
			Params: admincalls.WaitParams(),
			Body:   api.UnbanRequest{}, Result: api.Ban{},
			Statuses: admincalls.Statuses{
				404: "The network is not banned.",
				422: "The network is invalid.",
				507: admincalls.DiskFull,
			},
			Handle: s.thenWait(onBody(s.node, func(n Bans, r *request, ask api.UnbanRequest) (any, error) {
				return n.Unban(ask.CIDR, r.Caller.Name)
			})),
		},
	})
}
