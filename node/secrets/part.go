package secrets

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// StateName identifies the secrets in gossip.
const StateName = "secrets"

// Part returns what the secrets add to a node.
func (a Admin) Part() part.Part {
	s := a.Secrets
	return part.Part{
		Name: "secrets",
		States: []saved.Row{{
			Name:        StateName,
			State:       s,
			File:        s.File,
			Encrypted:   true,
			BeforeReady: true,
			Backup:      saved.BackedUp,
			Snapshot:    saved.Counted(s.File, func() int { return len(s.Secrets()) }),
		}},
		Services: map[string]part.Service{ConfirmService: s.ServeConfirm},
		Calls:    a.Calls(),
		Findings: s.Findings,
	}
}
