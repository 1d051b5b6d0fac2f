package quota_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// The nodes of a new mesh learn of each other one by one. As less than the burst is
// requested, any denial is wrong.
func TestNothingIsDeniedEarlyWhileAMeshForms(t *testing.T) {
	const meshes = 50
	for _, tt := range []struct {
		limit *quota.Limit
		most  int // meshes that may deny one: of 10/s, one token may be leased to another node for a tenth of a second
	}{
		{rate("1000/s", 1000, 1000), 0},
		{rate("1000/s, burst 20", 1000, 20), 0},
		{rate("10/s", 10, 10), meshes / 10},
		{rate("10/m", 1./6, 10), 0},
		{rate("5/h", 5./3600, 5), 0},
		{rate("6/d", 6./86400, 6), 0},
	} {
		t.Run(tt.limit.Name, func(t *testing.T) {
			t.Parallel()
			tried := draws(meshes)
			if tt.most > 0 { // a few meshes could never exceed the allowance
				tried = meshes
			}
			refused := 0
			for seed := range tried {
				if why := formed(t, tt.limit, seed); why != "" {
					refused++
					t.Logf("seed %d: %s", seed, why)
				}
			}
			if refused > tt.most {
				t.Errorf("%d of %d meshes refused a request that the limit has room for", refused, tried)
			}
		})
	}
}

// formed starts three nodes that learn of each other within half a second, and meanwhile
// requests most of the burst at random nodes.
func formed(t *testing.T, l *quota.Limit, seed uint64) (refused string) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 1))
	m := &mesh{
		tb: t, rng: r, limits: []*quota.Limit{l}, delay: func(r *rand.Rand) time.Duration { return ms + time.Duration(r.IntN(9))*ms },
		cut: func(int, int) bool { return false }, engines: make([]*quota.Engine, 3), incs: make([]uint32, 3), offset: make([]time.Duration, 3),
		next: make([]time.Duration, 3), answers: map[quota.Ticket]quota.Decision{},
	}
	joined := [3][3]time.Duration{}
	for i := range joined {
		for j := range i {
			met := r.IntN(300)
			joined[i][j], joined[j][i] = time.Duration(met+r.IntN(20))*ms, time.Duration(met+r.IntN(20))*ms
		}
	}
	look := func(i int) {
		var all []quota.Member
		for j := range 3 {
			if joined[i][j] <= m.now {
				all = append(all, quota.Member{ID: quota.NodeID(j + 1)})
			}
		}
		m.engines[i].SetMembers(m.now, all)
	}
	for i := range 3 {
		m.boot(i)
		look(i)
	}
	a := ask(l, fmt.Sprint(seed))
	left, waits := int(min(l.Burst*4/5, 12)), map[int]quota.Ticket{}
	for m.now < 2*time.Second {
		m.step()
		for i := range 3 {
			look(i)
			if ticket, ok := waits[i]; ok {
				if d, ok := m.answer(i, ticket); ok {
					delete(waits, i)
					if d.Verdict != quota.Allow {
						return fmt.Sprintf("a request that waited at node %d, after %v", i, m.now)
					}
				}
			}
		}
		if i := r.IntN(3); left > 0 && r.IntN(30) == 0 && waits[i] == 0 {
			left--
			switch d := m.take(i, a); d.Verdict {
			case quota.Deny:
				return fmt.Sprintf("node %d, after %v, with %d left", i, m.now, left)
			case quota.Wait:
				waits[i] = d.Ticket
			}
		}
	}
	return ""
}
