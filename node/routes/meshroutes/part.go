package meshroutes

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/routes"
)

// StateName identifies the route table in gossip.
const StateName = "routes"

// Part returns what the route table adds to a node. Package admin has its calls.
func Part(r *routes.Routes) part.Part {
	return part.Part{
		Name: "routes",
		// The row has no File, because package routes writes the table with its history and earlier versions.
		States: []saved.Row{{
			Name:        StateName,
			State:       r.Store(),
			BeforeReady: true,
			Backup:      saved.BackedUp,
			Snapshot:    backup.SnapshotRoutes(r.Store().Store),
		}},
		Services: map[string]part.Service{
			CheckService:          r.ServeCheck,
			ExplainService:        r.ServeExplain,
			routes.ConfirmService: r.ServeConfirm,
		},
		Run:      r.Run,
		Findings: r.Findings,
	}
}
