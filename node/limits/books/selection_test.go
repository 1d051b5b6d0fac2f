package books

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/statement"
)

const indexFolder = "statement-indexes"

func keyOfTenant(name string) quota.Key { return new(quota.Secret).KeyAt(calls, []byte(name), noon) }

// serveTenants counts requests for the tenants with some numbers. Their names are not in that order.
func serveTenants(b *Books, from, to int) {
	for i := from; i < to; i++ {
		name := fmt.Sprintf("t%x", uint32(i)*2654435761)
		b.Note(keyOfTenant(name), termsOf(name))
		b.Count(calls, keyOfTenant(name), int64(1+i))
	}
	b.tick(false)
}

// wantPagesOfWholeMonth lists January in pages, and compares them with the whole sheet.
func wantPagesOfWholeMonth(t *testing.T, b *Books, when string) {
	t.Helper()
	const limit = 100
	sheet, err := b.Sheet(january, nil)
	must(t, err)
	whole := sheet.Bill()
	var rows []statement.Row
	for after, isLast := "", false; !isLast; {
		part, err := b.Select(january, statement.Selection{After: after, Limit: limit}, nil)
		must(t, err)
		page := part.Bill()
		if !slices.Equal(page.Notes, whole.Notes) || len(page.Nameless) == 0 || part.Gap != sheet.Gap {
			t.Errorf("%s: a page has the notes %q, the gap %q and the counts %v", when, page.Notes, part.Gap, page.Nameless)
		}
		later := slices.DeleteFunc(page.Rows, func(r statement.Row) bool { return r.Tenant <= after })
		isLast = len(later) <= limit
		if isLast && (!maps.Equal(page.Nameless, whole.Nameless) || page.Accepted != whole.Accepted) {
			t.Errorf("%s: the last page has the counts %v and %d", when, page.Nameless, page.Accepted)
		}
		rows = append(rows, later[:min(len(later), limit)]...)
		after = rows[len(rows)-1].Tenant
	}
	if !reflect.DeepEqual(rows, whole.Rows) {
		t.Errorf("%s: the pages have %d rows, which differ from the month's %d", when, len(rows), len(whole.Rows))
	}
}

func TestThePagesOfAMonthHaveAllItsRows(t *testing.T) {
	now := noon
	path := t.TempDir()
	b := loadAt(t, path, &now)
	for _, name := range []string{"lost", "also lost", "accepted"} {
		b.Count(calls, keyOfTenant(name), 3)
	}
	serveTenants(b, 0, 200)
	note := statement.NewNote(january, uint64(keyOfTenant("accepted")), "accepted")
	must(t, b.AddNotes(january, []statement.Heading{note}, false))
	wantPagesOfWholeMonth(t, b, "open")
	serveTenants(b, 150, 400)
	wantPagesOfWholeMonth(t, b, "with new tenants")

	now = now.AddDate(0, 2, 0)
	must(t, b.closeMonths(pair{}))
	wantPagesOfWholeMonth(t, b, "closed")
	must(t, b.AddNotes(january, []statement.Heading{statement.NewNote(january, 0, "later")}, false))
	wantPagesOfWholeMonth(t, b, "with a later note")

	indexes, _ := filepath.Glob(filepath.Join(path, indexFolder, "*"))
	for _, index := range indexes {
		must(t, os.Truncate(index, 5000))
	}
	wantPagesOfWholeMonth(t, b, "with a damaged index")
	must(t, os.RemoveAll(filepath.Join(path, indexFolder)))
	must(t, os.WriteFile(filepath.Join(path, indexFolder), nil, 0o600))
	wantPagesOfWholeMonth(t, b, "with an index that cannot be saved")
}

func TestTheCostOfAReportDoesNotGrowWithTheOtherTenants(t *testing.T) {
	allocations := func(tenants int) (counts []float64) {
		now := noon
		b := loadAt(t, t.TempDir(), &now)
		serveTenants(b, 0, tenants)
		for range 2 { // open and closed
			for _, selection := range []statement.Selection{{Tenant: "t0"}, {After: "t1", Limit: 10}} {
				counts = append(counts, testing.AllocsPerRun(2, func() { b.Select(january, selection, nil) }))
			}
			now = now.AddDate(0, 2, 0)
			must(t, b.closeMonths(pair{}))
		}
		return counts
	}
	few, many := allocations(500), allocations(5000)
	for i := range few {
		if many[i] > 2*few[i] {
			t.Fatalf("got the allocations %v with 500 tenants, and %v with 5,000", few, many)
		}
	}
}

func TestANodeIndexesItsClosedMonthsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := copyOf(t, "testdata/0.10.0")
		b := loadAt(t, path, new(noon.AddDate(0, 2, 0)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go b.archive.Run(ctx)
		for range 2 { // the note replaces the index
			time.Sleep(time.Second)
			if names, _ := b.disk.dir.List(indexFolder); len(names) != 1 {
				t.Errorf("got the indexes %q", names)
			}
			wantRows(t, b, "acme pro 104/100+4", "acme pro 2/100+3")
			must(t, b.AddNotes(january, []statement.Heading{statement.NewNote(january, 0, "accepted")}, false))
		}
	})
}
