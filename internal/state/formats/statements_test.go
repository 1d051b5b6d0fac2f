package formats_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

func (s *schema) statements(t *testing.T) {
	sheet := statement.NewSheet(billing.MonthAt(time.Now()))
	terms := billing.Terms{
		Tenant: "acme", TenantID: "1f", Limit: "calls", Plan: "pro", Cost: "llm_tokens",
		From: 1, Until: 2, Quota: 100, Overage: 5, Shadow: true, OwnQuota: true, Credits: true,
	}
	sheet.Add(statement.Heading{Terms: terms, Key: 3, Reset: 1, Reconstructed: true, Note: "accepted"}, 4)
	sheet.Sums[ledger.Slot{Key: 3, Reset: 1}] = 70
	sheet.Estimates[ledger.Slot{Key: 3, Reset: 1}] = 20
	sheet.Extras[3] = ledger.Extra{Amount: 5000, Version: 1}
	sheet.Gap = "unknown"
	m := s.decode(t, "Sheet", sheet.Encode())
	if name, used := at(m, "headings", "heading", "tenant").String(), at(m, "sums", "amount").Int(); name != "acme" || used != 70 {
		t.Errorf("got the tenant %q and the sum %d, want acme and 70", name, used)
	}
	closed := archive.New(time.Now)
	must(t, closed.Add(sheet))
	delta, err := closed.Delta(nil)
	must(t, err)
	if got := at(s.decode(t, "ClosedMonths", delta), "months", "month").Uint(); got != uint64(sheet.Month) {
		t.Errorf("got the month %d, want %d", got, sheet.Month)
	}
}
