package node

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/dataplane/feature/maintenance"
	"github.com/meshgw/meshgw/dataplane/feature/ondemand"
	"github.com/meshgw/meshgw/dataplane/feature/regiondrain"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/audit"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/endpointdrains"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/routetable/replica"
)

// emptyRows has a constructor for each state that a backup can have. It returns an empty replica for the node with a
// name. The replica belongs to no running node, and has no disk. Saving a backup fails for a state that is missing here.
var emptyRows = map[string]func(node string) saved.Row{
	meshroutes.StateName: func(node string) saved.Row {
		store := replica.NewStore(node)
		return saved.Row{State: store, Snapshot: backup.SnapshotRoutes(store), Restore: store.Restore}
	},
	limits.StateName: func(string) saved.Row {
		state := limits.NewEmptyState(time.Now)
		return saved.Row{State: state, File: state.File(), Check: state.CheckSnapshot}
	},
	books.LedgerState: func(string) saved.Row {
		counts := books.New(time.Now)
		return saved.Row{State: counts, File: counts.File(), Check: ledger.Check}
	},
	books.HeadingsState:   func(string) saved.Row { return books.New(time.Now).HeadingsRow() },
	books.StatementsState: func(string) saved.Row { return books.New(time.Now).StatementsRow() },
	bans.StateName: func(string) saved.Row {
		list := bans.NewEmpty()
		return saved.Row{State: list, File: list.File()}
	},
	endpointsets.StateName: func(node string) saved.Row {
		sets := endpointsets.New(node, "", time.Now, func() {})
		return saved.Row{State: sets, File: sets.File}
	},
	endpointdrains.StateName: func(string) saved.Row { return endpointdrains.EmptyRow() },
	secrets.StateName: func(string) saved.Row {
		all := secrets.New(nil, time.Now, nil, func() {})
		return saved.Row{State: all, File: all.File}
	},
	tenants.StateName: func(string) saved.Row {
		store := tenants.New(tenants.Config{Now: time.Now})
		check := store.Values().CheckSnapshot
		return saved.Row{State: store, File: store.File, Snapshot: store.BackupSnapshot, Check: check}
	},
	certificates.StateName: func(string) saved.Row {
		store, file := certificates.NewEmptyStore()
		return saved.Row{State: store, File: file, Check: store.CheckSnapshot}
	},
	audit.StateName: func(string) saved.Row { return audit.NewReplica(time.Now).Row() },
	"cache-purges":  func(string) saved.Row { return cache.EmptyRow(time.Now) },
	"login-keys":    func(string) saved.Row { return login.EmptyKeysRow(time.Now) },
	"logouts":       func(string) saved.Row { return login.EmptyLogoutsRow(time.Now) },
	"maintenance":   func(string) saved.Row { return maintenance.EmptyRow(time.Now) },
	"on-demand":     func(string) saved.Row { return ondemand.EmptyRow() },
	"region-drains": func(string) saved.Row { return regiondrain.EmptyRow(time.Now) },
}

// LoadSnapshot loads the snapshot of a replicated state into an empty replica, with the decoder that a starting node
// uses, and then discards the replica. It checks the states of a backup before they are restored.
func LoadSnapshot(state string, snapshot []byte) error {
	newRow, ok := emptyRows[state]
	if !ok {
		return saved.ErrUnknown
	}
	return newRow("").Load(snapshot)
}

// checkSnapshot is LoadSnapshot for a node that saves a backup, and has no room for a second copy of a large state.
func checkSnapshot(state string, snapshot []byte) error {
	newRow, ok := emptyRows[state]
	if !ok {
		return saved.ErrUnknown
	}
	row := newRow("")
	if row.Check != nil {
		return row.Check(snapshot)
	}
	return row.Load(snapshot)
}
