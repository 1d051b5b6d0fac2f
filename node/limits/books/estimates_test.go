package books

import (
	"bytes"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota/statement"
)

func TestEachRowHasTheEstimatedPartOfItsOwnUse(t *testing.T) {
	b := load(t, t.TempDir())
	serve(b, acme, terms, 30)
	b.CountEstimate(calls, acme, 20)
	b.NoteReset(acme, noon.UnixMilli()+1)
	b.CountEstimate(calls, acme, 4)
	serve(b, acme, terms, 9)
	wantRows(t, b, "acme pro 30/100+0", "acme pro 9/100+0")

	peer := load(t, t.TempDir())
	must(t, peer.restore(b.snapshot()))
	if sheet, _ := peer.Sheet(january, nil); len(sheet.Estimates) != 2 || len(sheet.Sums) != 2 {
		t.Errorf("a peer has the sums %v and the estimates %v, want two of each", sheet.Sums, sheet.Estimates)
	}
	whole, err := b.Sheet(january, nil)
	must(t, err)
	own, err := b.Select(january, statement.Selection{Tenant: "acme"}, nil)
	must(t, err)
	stored, err := statement.ReadSheet(january, bytes.NewReader(whole.Encode()))
	must(t, err)
	merged := statement.NewSheet(january)
	merged.Merge(stored)
	indexed, err := statement.ReadIndex(january, bytes.NewReader(merged.Index()), statement.Selection{Tenant: "acme"})
	must(t, err)
	for name, sheet := range map[string]*statement.Sheet{"whole": whole, "own": own, "closed": indexed} {
		if rows := sheet.Bill().Rows; len(rows) != 2 || rows[0].Estimated != 20 || rows[1].Estimated != 4 {
			t.Errorf("the %s sheet has the rows %+v, want the estimates 20 and 4", name, rows)
		}
	}
}

func TestAFinalRejectionLogsTheMissingThresholdsOnce(t *testing.T) {
	for used, wantRejected := range map[int64]int{70: 2, 85: 1} {
		b := load(t, t.TempDir())
		var log bytes.Buffer
		b.log = zerolog.New(&log)
		b.Note(acme, terms)
		b.Count(calls, acme, used)
		for range 3 {
			b.NoteUsedUp(acme)
			b.tick(false)
		}
		serve(b, acme, terms, 40)
		count := func(text string) int { return strings.Count(log.String(), text) }
		if count(`"percent":80`) != 1 || count(`"percent":100`) != 1 || count(`"rejected":true`) != wantRejected {
			t.Errorf("at %d, got these lines, want one for each threshold and %d for the rejection:\n%s", used, wantRejected, &log)
		}
	}
}
