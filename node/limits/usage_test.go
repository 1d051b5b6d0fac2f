package limits

import (
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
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

func TestTheBusiestKeysAreFoundWithoutACopyOfAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 5000
		net := &network{}
		a := net.add(t, "a", openTestDir(t))
		l := &quota.Limit{Name: "l", Rate: 0.1, Burst: 100, Local: true}
		defer net.start(l)()
		for i := range keys {
			requests := 1
			if i%(keys/maxShownKeys) == 0 {
				requests = 50
			}
			for range requests {
				a.Take([]quota.Cost{{Limit: l, Key: a.Key(l, []byte(strconv.Itoa(i)))}})
			}
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		use := a.Usage([]api.Limit{{Name: "l", Cost: "bytes"}}, "")[0]
		runtime.ReadMemStats(&after)
		if use.Tracked != keys || len(use.Keys) != maxShownKeys || use.Keys[maxShownKeys-1].Admitted != 50 {
			t.Errorf("of %d keys, got %+v", use.Tracked, use.Keys)
		}
		if perKey := (after.TotalAlloc - before.TotalAlloc) / keys; perKey > 100 {
			t.Errorf("the call has allocated %d bytes for each key", perKey)
		}
	})
}
