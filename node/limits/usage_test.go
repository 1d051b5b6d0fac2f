package limits

import (
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestLimitsAreFoundByTenantNameAndHash(t *testing.T) {
	byTenant := []api.LimitKey{{Key: "a1", Of: "tenant=acme route=orders"}, {Key: "b2", Of: "tenant=zeta route=orders"}, {Key: "c3"}}
	tests := []struct {
		limit string
		keys  []api.LimitKey
		asked string
		want  int // keys; -1 = the limit is left out
	}{
		{"per-tenant", byTenant, "", 3},
		{"per-tenant", byTenant, "per-tenant", 3},
		{"per-tenant", byTenant, "tenant=acme", 1},
		{"per-tenant", byTenant, "acme", 1},
		{"per-tenant", byTenant, "c3", 1},
		{"per-tenant", byTenant, "tenant=nobody", -1},
		{"tenant/acme", []api.LimitKey{{Key: "d4"}}, "tenant=acme", 1},
		{"tenant/acme", nil, "tenant=acme", 0}, // has asked for nothing yet
		{"tenant/acme", []api.LimitKey{{Key: "d4"}}, "tenant=zeta", -1},
	}
	for _, tt := range tests {
		query := keyQuery{asked: tt.asked}
		got := 0
		for _, k := range tt.keys {
			if query.matches(listedKey{LimitKey: k, limit: tt.limit}) {
				got++
			}
		}
		if isLeftOut := got == 0 && !query.namesLimit(tt.limit); got != max(0, tt.want) || isLeftOut != (tt.want < 0) {
			t.Errorf("%q at %s: %d keys, want %d", tt.asked, tt.limit, got, tt.want)
		}
	}
	if got := subjectOfLimit("tenant/acme"); got != "tenant=acme" {
		t.Errorf("the key is of %q", got)
	}
}
