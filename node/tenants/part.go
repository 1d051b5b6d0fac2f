package tenants

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// StateName identifies the stored tenants in gossip.
const StateName = "tenants"

// Part returns what the stored tenants add to a node.
func (s *Store) Part() part.Part {
	return part.Part{
		Name: "tenants",
		States: []saved.Row{{
			Name:        StateName,
			State:       s,
			File:        s.File,
			Guards:      true, // a damaged file may have had a suspension or a revocation
			BeforeReady: true,
			Backup:      saved.BackedUp,
			Snapshot:    s.BackupSnapshot,
		}},
		Services: map[string]part.Service{ConfirmService: s.ServeConfirm, SignUpService: s.serveSignUp},
		Calls:    append(s.Calls(), s.historyCalls()...),
		Run:      s.Run,
		Findings: s.Findings,
	}
}
