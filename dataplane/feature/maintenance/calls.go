package maintenance

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

func (a *adminAPI) calls() []admincalls.Call {
	return admincalls.Group("Maintenance mode", []admincalls.Call{
		{
			Pattern: "GET /v1/features/maintenance", ID: "listMaintenance", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the hosts in maintenance mode.",
			Result: []api.Maintenance{},
			Handle: admincalls.WithDecoder(a.list),
		},
		{
			Pattern: "POST /v1/features/maintenance/on", ID: "beginMaintenance",
			Roles: admincalls.Write,
			Needs: datastate.Empty,
			About: "Turn maintenance mode on for a host, or replace its settings. The call waits a few seconds at " +
				"most for the other nodes, and lists the late nodes in `unconfirmed`.",
			Body: api.MaintenanceRequest{}, Result: api.MaintenanceChange{},
			Statuses: admincalls.Statuses{
				409: "The mesh has the maximum number of hosts in maintenance mode.",
				422: "A field is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.Names("host", func(result api.MaintenanceChange) string { return result.Host }),
			Handle: admincalls.WithDecoder(a.on),
		},
		{
			Pattern: "POST /v1/features/maintenance/off", ID: "endMaintenance",
			Roles: admincalls.Write,
			Needs: datastate.Incomplete,
			About: "Turn maintenance mode off for a host. The call waits a few seconds at most for the other nodes, " +
				"and lists the late nodes in `unconfirmed`.",
			Body: api.EndMaintenanceRequest{}, Result: api.MaintenanceChange{},
			Statuses: admincalls.Statuses{
				404: "The host is not in maintenance mode.",
				422: "The host is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.Names("host", func(result api.MaintenanceChange) string { return result.Host }),
			Handle: admincalls.WithDecoder(a.off),
		},
	})
}
