package bans

import (
	"context"
	"net/netip"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of this part in the table of admin calls.
func (b *Bans) Calls(mesh confirm.Mesh, envoys confirm.Envoys) []admincalls.Call {
	return admincalls.Group("Bans", []admincalls.Call{
		{
			Pattern: "GET /v1/bans", ID: "listBans", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the active bans.",
			Result: []api.Ban{},
			Handle: admincalls.Show(b.Bans),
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
			Audit: admincalls.Names("ban", func(result api.Ban) string { return result.CIDR }),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.BanRequest) (any, error) {
				ban, err := b.Ban(ask, r.Caller.Name)
				if err != nil {
					return nil, err
				}
				return b.awaitNodes(r, mesh, envoys, ban)
			}),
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
			Audit: admincalls.Names("ban", func(result api.Ban) string { return result.CIDR }),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.UnbanRequest) (any, error) {
				ban, err := b.Unban(ask.CIDR, r.Caller.Name)
				if err != nil {
					return nil, err
				}
				return b.awaitNodes(r, mesh, envoys, ban)
			}),
		},
	})
}

// awaitNodes adds the confirmations of other nodes and of the Envoys to a changed ban, if the query asks for them.
func (b *Bans) awaitNodes(
	r *admincalls.Request, mesh confirm.Mesh, envoys confirm.Envoys, changed api.Ban,
) (api.Ban, error) {
	o := admincalls.WaitOptions(r.Query)
	if o.Wait == "" {
		return changed, nil
	}
	network, err := netip.ParsePrefix(changed.CIDR)
	if err != nil {
		return changed, err
	}
	late := envoys.After(r.Context(), o, func(ctx context.Context) bool {
		changed.Wait = new(mesh.Await(ctx, o, confirm.Request{
			Service: ConfirmService,
			Body:    b.Entry(network),
			Flush:   func() error { return nil }, // each change of a ban is written
		}))
		return changed.Wait.Done()
	})
	changed.Wait.Wanted += len(late)
	changed.Wait.Late = append(changed.Wait.Late, late...)
	return changed, nil
}
