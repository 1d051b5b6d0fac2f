package node

import (
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/routetable/replica"
)

// backupFeature returns the admin call that saves a backup. It uses the other parts of g only after it has been opened.
func backupFeature(g *gateway) feature.Feature {
	source := &backup.Source{
		States:     g.states,
		Keys:       g.mesh,
		Describe:   g.describeBackup,
		Load:       LoadSnapshot,
		Unreadable: func() []string { return append(g.self.Dir.UnrecoveredFiles(), g.states.Locked()...) },
		Last:       g.lastBackup,
	}
	return feature.Feature{Name: "backup", Calls: source.Calls()}
}

// describeBackup returns the part of a backup's header that does not depend on the states.
func (g *gateway) describeBackup() backup.Header {
	header := backup.Header{
		Created: g.self.Now(),
		Version: g.self.Build,
		Node:    g.self.Config.Node.Name,
		Mesh:    g.record.ID().String(),
	}
	if names := g.members.Unreachable(); len(names) > 0 {
		const format = "%s cannot reach %s, so the backup may lack changes that were made there"
		header.Warnings = append(header.Warnings, fmt.Sprintf(format, header.Node, strings.Join(names, ", ")))
	}
	if g.automatic.certificates != nil {
		return header
	}
	for _, info := range g.members.All() {
		if info.Report.Authority != "" && info.Member.Status != api.MemberLeft {
			const format = "the backup lacks the ACME certificates, because %s does not use ACME: save it at %s instead"
			header.Warnings = append(header.Warnings, fmt.Sprintf(format, header.Node, info.Member.Name))
			break
		}
	}
	return header
}

// snapshotRoutes returns the Row.Snapshot of a route table, which includes its history.
func snapshotRoutes(store *replica.Store) func() saved.Snapshot {
	return func() saved.Snapshot {
		return saved.Snapshot{
			File:  backup.RoutesFile,
			Data:  store.Snapshot(),
			Count: new(len(store.Table().CompiledRoutes())),
		}
	}
}
