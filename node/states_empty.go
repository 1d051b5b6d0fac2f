package node

import (
	"time"

	"github.com/meshgw/meshgw/internal/features/cache"
	"github.com/meshgw/meshgw/internal/features/login"
	"github.com/meshgw/meshgw/internal/features/maintenance"
	"github.com/meshgw/meshgw/internal/features/ondemand"
	"github.com/meshgw/meshgw/internal/features/regiondrain"
	"github.com/meshgw/meshgw/internal/state/states"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/internal/books"
	"github.com/meshgw/meshgw/node/internal/endpointsets"
	"github.com/meshgw/meshgw/node/internal/secrets"
	"github.com/meshgw/meshgw/node/internal/tenants"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/routetable/replica"
)

// emptyRows has a constructor for each state that a backup can have. It returns an empty replica for the node with a
// name. The replica belongs to no running node, and has no disk. Saving a backup fails for a state that is missing here.
var emptyRows = map[string]func(node string) states.Row{
	routesState: func(node string) states.Row {
		store := replica.NewStore(node)
		return states.Row{State: store, Snapshot: snapshotRoutes(store), Restore: store.Restore}
	},
	limitsState: func(string) states.Row {
		state := limits.NewEmptyState(time.Now)
		return states.Row{State: state, File: state.File()}
	},
	ledgerState: func(string) states.Row {
		counts := books.New(time.Now)
		return states.Row{State: counts, File: counts.File()}
	},
	bansState: func(string) states.Row {
		list := bans.NewEmpty()
		return states.Row{State: list, File: list.File()}
	},
	endpointSetsState: func(node string) states.Row {
		sets := endpointsets.New(node, "", time.Now, func() {})
		return states.Row{State: sets, File: sets.File}
	},
	secretsState: func(string) states.Row {
		all := secrets.New(nil, time.Now, nil, func() {})
		return states.Row{State: all, File: all.File}
	},
	tenantsState: func(string) states.Row {
		store := tenants.New(tenants.Config{Now: time.Now})
		return states.Row{State: store, File: store.File, Snapshot: store.BackupSnapshot}
	},
	certificatesState: func(string) states.Row {
		store, file := certificates.NewEmptyStore()
		return states.Row{State: store, File: file}
	},
	"cache-purges":  func(string) states.Row { return cache.EmptyRow(time.Now) },
	"login-keys":    func(string) states.Row { return login.EmptyKeysRow(time.Now) },
	"logouts":       func(string) states.Row { return login.EmptyLogoutsRow(time.Now) },
	"maintenance":   func(string) states.Row { return maintenance.EmptyRow(time.Now) },
	"on-demand":     func(string) states.Row { return ondemand.EmptyRow() },
	"region-drains": func(string) states.Row { return regiondrain.EmptyRow(time.Now) },
}

// LoadSnapshot loads the snapshot of a replicated state into an empty replica, with the decoder that a starting node
// uses, and then discards the replica. It is the check of the states in a backup.
func LoadSnapshot(state string, snapshot []byte) error {
	newRow, ok := emptyRows[state]
	if !ok {
		return states.ErrUnknown
	}
	return newRow("").Load(snapshot)
}
