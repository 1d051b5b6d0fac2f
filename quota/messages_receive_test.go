package quota

import (
	"math"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// FuzzReceive passes arbitrary datagrams of a member to an engine in use.
func FuzzReceive(f *testing.F) {
	l := &Limit{Name: "l", Rate: 10, Burst: 10, Hold: HoldAuto, Isolated: 0.5}
	s := &Limit{Name: "s", Slots: 5, Hold: HoldAuto, Isolated: 0.5}
	r := wire.Report{Key: 1, Limit: uint64(l.id()), Seq: 3, Base: 4, Count: 9, Demand: 1.5, Want: 6, Claim: 2, EntryID: 7, Starving: true}
	f.Add(r.Append(wire.Header{Node: 2, Incarnation: 1}.Append(nil)), uint16(10))
	r.Limit = uint64(s.id())
	f.Add(r.Append(wire.Header{Node: 2, Incarnation: 1}.Append(nil)), uint16(10))
	f.Add((&wire.Grant{Key: 1, Seq: 1, Tokens: 1e9, Rate: 1e9}).Append(wire.Header{Node: 2, Incarnation: 1}.Append(nil)), uint16(10))
	f.Add((&wire.Handover{Key: 1, Limit: uint64(l.id()), Seq: 1, Missing: 1e9}).Append(wire.Header{Node: 2, Incarnation: 1}.Append(nil)), uint16(10))
	f.Fuzz(func(t *testing.T, data []byte, after uint16) {
		e := New(0, Config{Self: 1, Shards: 1})
		e.Configure(0, []*Limit{l, s})
		e.SetMembers(0, []Member{{ID: 1}, {ID: 2}})
		var out Output
		now := time.Duration(0)
		for range 3 {
			e.Take(now, []Cost{{Limit: l, Key: 1}, {Limit: s, Key: 2}})
			now += time.Duration(after) * time.Millisecond
			_ = e.Receive(now, data)
			e.Poll(now, &out)
		}
		for _, either := range e.homes.byKey {
			if pool, ok := either.(*tokenPool); ok && (pool.bucket.tokens > pool.limit.Burst+epsilon || !(pool.bucket.tokens >= -pool.maxDebt(pool.limit.Rate, &meshState{})-2*pool.limit.Rate*now.Seconds()-pool.limit.Burst)) {
				t.Fatalf("pool %v", pool.bucket.tokens)
			}
			if pool := either.base(); math.IsNaN(pool.leasedRate) || math.IsNaN(pool.demand) {
				t.Fatalf("%+v", pool)
			}
		}
	})
}
