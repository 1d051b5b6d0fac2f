package certificates

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Part returns what the certificates from ACME add to a node.
func (t *Coordinator) Part() part.Part {
	p := part.Part{Name: "certificates", Services: map[string]part.Service{ChallengeService: t.ServeChallenge}}
	if a := t.Automatic; a != nil {
		p.Run = a.Run
		p.States = []saved.Row{{
			Name:        StateName,
			State:       a.Store(),
			File:        a.File(),
			Encrypted:   true,
			BeforeReady: true,
			Backup:      saved.BackedUp,
			Snapshot:    saved.Counted(a.File(), func() int { return len(a.Store().Certificates()) }),
		}}
	} else if file := UnusedFile(t.self.Dir); file != nil {
		// Certificates from a backup or an earlier run must follow key rotations, or they are lost when ACME is enabled.
		p.States = []saved.Row{{Name: StateName, File: file, Encrypted: true, Backup: saved.BackedUp}}
	}
	return p
}

// Part returns the admin calls for all certificates, and the loop that replaces those from ACME.
func (a Admin) Part() part.Part {
	p := part.Part{Name: "certificate-admin", Calls: a.Calls()}
	if a.Replacer != nil {
		p.Run = a.Replacer.Run
	}
	return p
}
