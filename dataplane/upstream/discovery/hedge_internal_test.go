package discovery

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestASilentNameServerDelaysAHedgedLookupOnlyBriefly(t *testing.T) {
	after := func(delay time.Duration, err error) findFunc {
		return func(ctx context.Context, _ hostQuery) finding[netip.Addr] {
			select {
			case <-time.After(delay):
				return wholeFinding([]netip.Addr{netip.IPv6Loopback()}, err)
			case <-ctx.Done():
				return wholeFinding(nil, ctx.Err())
			}
		}
	}
	slow := after(5*time.Second, nil)
	quick := after(0, nil)
	failing := after(0, errNoName)
	var asked atomic.Int32
	lossy := func(ctx context.Context, q hostQuery) finding[netip.Addr] {
		if asked.Add(1) == 1 {
			return slow(ctx, q)
		}
		return quick(ctx, q)
	}
	for name, c := range map[string]struct {
		usual  findFunc
		spares []findFunc
		takes  time.Duration
		err    error
	}{
		"the first server is silent":        {slow, []findFunc{quick, slow}, hedgeDelay, nil},
		"two servers are silent":            {slow, []findFunc{slow, quick}, 2 * hedgeDelay, nil},
		"two packets are lost":              {slow, []findFunc{lossy}, 2 * hedgeDelay, nil},
		"the second server lacks the name":  {slow, []findFunc{failing}, 5 * time.Second, nil},
		"the first server's refusal counts": {failing, []findFunc{quick}, 0, errNoName},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := findHedged(t.Context(), hostQuery{host: "web"}, c.usual, c.spares).err
			if took := time.Since(began); !errors.Is(err, c.err) || took != c.takes {
				t.Errorf("%s: got the error %v after %v, want %v after %v", name, err, took, c.err, c.takes)
			}
		})
	}
}
