package login

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestAFullListEndsOlderLoginsInsteadOfForgettingALogout(t *testing.T) {
	const limit = 20
	start := time.Now().UnixMilli()
	a, b := newEndedLogins(time.Now, limit), newEndedLogins(time.Now, limit)
	for i := range 5 * limit {
		side := []*endedLogins{a, b}[i%2]
		if err := side.Merge(crdt.Entry{Key: endKey(strconv.Itoa(i)), Version: uint64(start) + uint64(i), Value: []byte{1}}.Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	for _, pair := range [][2]*endedLogins{{a, b}, {b, a}, {a, b}} {
		if err := pair[0].Merge(pair[1].Snapshot()); err != nil {
			t.Fatal(err)
		}
	}
	if size, _ := a.Size(); size > limit+1 || string(a.Digest()) != string(b.Digest()) {
		t.Errorf("got %d entries, or the replicas differ", size)
	}
	for i := range 5 * limit {
		if !a.has(&openedSession{session: &session{Started: start + int64(i)}, endKeys: []string{endKey(strconv.Itoa(i))}}) {
			t.Errorf("logout %d is forgotten", i)
		}
	}
	if a.has(&openedSession{session: &session{Started: start + 5*limit - 2}, endKeys: []string{endKey("other")}}) {
		t.Error("a recent login has ended too")
	}
}
