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

// backupFeature returns the admin call that saves a backup. It uses the other parts of n only after it has been opened.
func backupFeature(n *Node) feature.Feature {
	source := &backup.Source{
		States:     n.states,
		Keys:       n.mesh,
		Describe:   n.describeBackup,
		Load:       LoadSnapshot,
		Unreadable: func() []string { return append(n.self.Dir.UnrecoveredFiles(), n.states.Locked()...) },
		Last:       n.lastBackup,
	}
	return feature.Feature{Name: "backup", Calls: source.Calls()}
}

// describeBackup returns the part of a backup's header that does not depend on the states.
func (n *Node) describeBackup() backup.Header {
	header := backup.Header{
		Created: n.self.Now(),
		Version: n.self.Build,
		Node:    n.self.Config.Node.Name,
		Mesh:    n.record.ID().String(),
	}
	if names := n.members.Unreachable(); len(names) > 0 {
		const format = "%s cannot reach %s, so the backup may lack changes that were made there"
		header.Warnings = append(header.Warnings, fmt.Sprintf(format, header.Node, strings.Join(names, ", ")))
	}
	if n.automatic.Automatic != nil {
		return header
	}
	for _, info := range n.members.All() {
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
