package tenants_test

import (
	"testing"
	"time"
)

const year = 365 * 24 * time.Hour

func TestARestrictionSurvivesConcurrentChangesWhateverTheClocksSay(t *testing.T) {
	for _, offset := range []time.Duration{-year, -10 * time.Minute, 10 * time.Minute, year} {
		t.Run(offset.String(), func(t *testing.T) {
			a := newReplica(t)
			b := newReplica(t)
			keys := map[string]string{}
			for _, name := range []string{"revoked", "suspended", "removed", "reused"} {
				a.put(name, "free")
				keys[name] = a.createKey(name, "ci")
			}
			exchange(a, b)

			b.now = start.Add(offset)
			b.revoke("revoked", "ci")
			b.changed(b.SuspendTenant(t.Context(), "suspended", asApplication))
			b.remove("removed")
			b.remove("reused")
			b.put("reused", "free")
			newKey := b.createKey("reused", "ci")
			for name := range keys {
				a.put(name, "pro")
			}
			lateKey := a.createKey("reused", "late")
			exchange(a, b)

			for _, r := range []*replica{a, b} {
				r.wantKey(keys["revoked"], "unknown")
				r.wantKey(keys["suspended"], "suspended pro suspended")
				r.wantKey(keys["removed"], "unknown")
				r.wantKey(keys["reused"], "unknown")
				r.wantKey(lateKey, "unknown")
				r.wantKey(newKey, "reused free")
			}
		})
	}
}
