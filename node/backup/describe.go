package backup

import (
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Describe returns the part of a backup's header that does not depend on the states.
func Describe(self *local.Node, meshID string, list *members.List, usesACME bool) Header {
	header := Header{
		Created: self.Now(),
		Version: self.Build,
		Node:    self.Config.Node.Name,
		Mesh:    meshID,
	}
	if names := list.Unreachable(); len(names) > 0 {
		const format = "%s cannot reach %s, so the backup may lack changes that were made there"
		header.Warnings = append(header.Warnings, fmt.Sprintf(format, header.Node, strings.Join(names, ", ")))
	}
	if usesACME {
		return header
	}
	for _, info := range list.All() {
		if info.Report.Authority != "" && info.Member.Status != api.MemberLeft {
			const format = "the backup lacks the ACME certificates, because %s does not use ACME: save it at %s instead"
			header.Warnings = append(header.Warnings, fmt.Sprintf(format, header.Node, info.Member.Name))
			break
		}
	}
	return header
}

// SnapshotRoutes returns the Row.Snapshot of a route table, which includes its history.
func SnapshotRoutes(store *replica.Store) func() saved.Snapshot {
	return func() saved.Snapshot {
		return saved.Snapshot{
			File:  RoutesFile,
			Data:  store.Snapshot(),
			Count: new(len(store.Table().CompiledRoutes())),
		}
	}
}
