package books

import (
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// These names identify the states of the books in gossip.
const (
	LedgerState     = "ledger"
	HeadingsState   = "headings"
	StatementsState = "statements"
)

// Part returns what the books add to a node. It has no loop, because the limiter runs the books.
func (b *Books) Part() part.Part {
	return part.Part{
		Name: "books",
		// A month moves from the ledger and the headings to the archive, so a backup must read them in this order.
		States: []saved.Row{
			{Name: LedgerState, State: b, File: b.File(), BeforeReady: true, Backup: saved.BackedUp},
			b.HeadingsRow(),
			b.StatementsRow(),
		},
		Services: map[string]part.Service{Service: b.Serve},
	}
}

// HeadingsRow returns the row of the headings in the table of states.
func (b *Books) HeadingsRow() saved.Row {
	h := b.headings
	return saved.Row{
		Name:        HeadingsState,
		State:       h,
		File:        h.File(),
		BeforeReady: true,
		Backup:      saved.BackedUp,
		Check:       h.entries.CheckSnapshot,
	}
}

// StatementsRow returns the row of the archive. It has no File, because the archive writes a file for each month.
func (b *Books) StatementsRow() saved.Row {
	return saved.Row{
		Name:         StatementsState,
		State:        b.archive,
		BeforeReady:  true,
		Backup:       saved.BackedUp,
		OpenSnapshot: b.archive.OpenSnapshot,
		Restore:      b.archive.Restore,
	}
}
