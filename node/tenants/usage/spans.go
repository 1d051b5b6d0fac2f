package usage

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// addSpans gives a row the times within its period at which the tenant had one of the row's plans. A reconstructed span
// is left out, because the CSV form could not mark it as uncertain.
func (s *Statements) addSpans(tenant string, row *api.TenantQuota) {
	if row.TenantID == "" {
		return // only stored tenants have a history
	}
	plans := strings.Split(row.Plan, ",")
	spans := slices.DeleteFunc(s.cfg.Stored.Spans(tenant, row.From, row.Resets), func(span api.TenantSpan) bool {
		return span.Reconstructed || span.TenantID != row.TenantID || !slices.Contains(plans, span.Plan)
	})
	row.Spans, _ = api.NewRowSpans(spans) // their times lie within the row's period, so JSON can express them
}
