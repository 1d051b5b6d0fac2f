package statement_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// manyTenants returns a sheet with resets, extra amounts, notes, counts without a name and requests without a tenant.
func manyTenants(random *rand.Rand, tenants int) *statement.Sheet {
	month := billing.MonthAt(time.Date(2027, 1, 15, 0, 0, 0, 0, time.UTC))
	sheet := statement.NewSheet(month)
	sheet.Gap = []string{"", "a node was lost"}[random.IntN(2)]
	for i := range tenants + 1 {
		terms := billing.Terms{Limit: "calls", From: month.Start().Unix(), Until: (month + 1).Start().Unix()}
		if i > 0 {
			terms.Tenant = fmt.Sprint("tenant-", i)
		}
		for plan := range 1 + random.IntN(2) {
			terms.Plan = fmt.Sprint("plan-", plan)
			key := random.Uint64()
			for reset := range int64(1 + random.IntN(3)) {
				terms.Quota = 1 + random.Int64N(100)
				h := statement.Heading{Terms: terms, Key: key, Reset: 1000 * reset}
				h.OwnQuota = random.IntN(3) == 0
				sheet.Add(h, 1000*reset+1)
				if random.IntN(5) > 0 {
					slot := ledger.Slot{Key: key, Reset: 1000 * reset}
					sheet.Sums[slot] = random.Int64N(200)
					sheet.Estimates[slot] = random.Int64N(20)
				}
			}
			if ids := []uint64{key, statement.Account(&terms)}; random.IntN(4) == 0 {
				sheet.Extras[ids[random.IntN(2)]] = ledger.Extra{Month: month, Amount: random.Int64N(50), Version: 1}
			}
		}
	}
	for i := range random.IntN(6) {
		key := random.Uint64()
		sheet.Sums[ledger.Slot{Key: key}] = random.Int64N(3)
		if random.IntN(2) == 0 {
			sheet.Add(statement.NewNote(month, key, fmt.Sprint("note ", i%2)), 5)
		}
	}
	return sheet
}

func rowsByTenant(bill statement.Bill) map[string][]statement.Row {
	rows := map[string][]statement.Row{}
	for _, row := range bill.Rows {
		rows[row.Tenant] = append(rows[row.Tenant], row)
	}
	return rows
}

func TestAnIndexGivesTheRowsOfTheWholeSheet(t *testing.T) {
	for seed, tenants := range []int{0, 1, 127, 128, 129, 256, 520} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		sheet := manyTenants(random, tenants)
		index := bytes.NewReader(sheet.Index())
		whole := sheet.Bill()
		want := rowsByTenant(whole)
		names := slices.Sorted(maps.Keys(want)) // the first is empty
		read := func(selection statement.Selection, needed []string) statement.Bill {
			part, err := statement.ReadIndex(sheet.Month, index, selection)
			if err != nil {
				t.Fatal(err)
			}
			bill := part.Bill()
			got := rowsByTenant(bill)
			for _, name := range needed {
				if !reflect.DeepEqual(got[name], want[name]) {
					t.Fatalf("%d tenants, %+v: got the rows %+v, want %+v", tenants, selection, got[name], want[name])
				}
			}
			warnsAlike := part.Gap == sheet.Gap && (len(bill.Nameless) > 0) == (len(whole.Nameless) > 0)
			if !warnsAlike || !slices.Equal(bill.Notes, whole.Notes) || len(got) > selection.Limit+258 {
				t.Fatalf("%d tenants, %+v: got %d tenants, the notes %q and the gap %q", tenants, selection, len(got), bill.Notes, part.Gap)
			}
			return bill
		}
		read(statement.Selection{Tenant: "absent"}, nil)
		for _, at := range []int{0, 128, 129, 256, tenants, random.IntN(tenants + 1)} {
			at = min(at, tenants)
			if at > 0 {
				read(statement.Selection{Tenant: names[at]}, names[at:at+1])
			}
			for _, limit := range []int{1, 128, 1000} {
				page := statement.Selection{After: names[at], Limit: limit}
				if later := names[at+1:]; len(later) > limit {
					read(page, later[:limit+1])
				} else if last := read(page, slices.Concat(later, []string{""})); last.Accepted != whole.Accepted ||
					!maps.Equal(last.Nameless, whole.Nameless) {
					t.Fatalf("%d tenants, %+v: the last page lacks counts without a name", tenants, page)
				}
			}
		}
	}
}

func TestADamagedIndexGivesNoWrongRows(t *testing.T) {
	sheet := manyTenants(rand.New(rand.NewPCG(1, 0)), 2)
	index := sheet.Index()
	for at := 0; at < len(index); at += 7 {
		changed := slices.Clone(index)
		changed[at] ^= 1
		for _, damaged := range [][]byte{changed, index[:at]} {
			part, err := statement.ReadIndex(sheet.Month, bytes.NewReader(damaged), statement.Selection{Limit: 10})
			if err == nil && !reflect.DeepEqual(part.Bill(), sheet.Bill()) {
				t.Fatalf("damage at byte %d was not noticed", at)
			}
		}
	}
}
