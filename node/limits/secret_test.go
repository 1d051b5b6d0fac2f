package limits

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota"
)

// loneState returns the State of a node that has created the given secret at the given time, and the node's log.
func loneState(secret quota.Secret, created time.Time) (*State, *bytes.Buffer) {
	s := newState(func() time.Time { return created })
	log := new(bytes.Buffer)
	s.log = zerolog.New(log)
	s.secret.Store(&secret)
	s.secretUsed.Store(true)
	s.createSecret()
	return s, log
}

func meet(t *testing.T, a, b *State) {
	t.Helper()
	for _, pair := range [][2]*State{{a, b}, {b, a}, {a, b}} {
		if err := pair[1].Merge(pair[0].Snapshot()); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(a.Digest(), b.Digest()) {
		t.Error("the replicas differ")
	}
}

func TestTheOlderSecretWinsAndTheLoserLogsIt(t *testing.T) {
	for _, secrets := range [][2]quota.Secret{{{1}, {2}}, {{2}, {1}}} {
		older, olderLog := loneState(secrets[0], noon)
		newer, newerLog := loneState(secrets[1], noon.Add(time.Millisecond))
		meet(t, newer, older)
		if *older.secret.Load() != secrets[0] || *newer.secret.Load() != secrets[0] {
			t.Errorf("got %v and %v, want %v", older.secret.Load(), newer.secret.Load(), secrets[0])
		}
		if olderLog.Len() > 0 || strings.Count(newerLog.String(), `"warn"`) != 1 {
			t.Errorf("the winner has logged %q, and the loser %q", olderLog, newerLog)
		}
	}
}

func TestASecretWithoutADateCountsAsTheOldest(t *testing.T) {
	want := quota.Secret{1}
	released := newState(time.Now)
	released.Put(secretKey, 0, want[:]) // as release 0.6.0 writes it
	for _, load := range []func(*State, []byte) error{(*State).Merge, (*State).restore} {
		upgraded := newState(time.Now)
		if err := load(upgraded, released.Snapshot()); err != nil {
			t.Fatal(err)
		}
		newcomer, _ := loneState(quota.Secret{255, 255, 255}, time.Unix(0, 0))
		meet(t, newcomer, upgraded)
		if got := *newcomer.secret.Load(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestANodeCreatesNoSecretOverOneThatIsStillBeingMerged(t *testing.T) {
	want := quota.Secret{1}
	mesh, _ := loneState(want, noon)
	newcomer := newState(func() time.Time { return noon.Add(time.Hour) })
	if _, err := newcomer.Map.Merge(mesh.Snapshot()); err != nil { // the first half of State.Merge
		t.Fatal(err)
	}
	newcomer.createSecret()
	meet(t, newcomer, mesh)
	if *mesh.secret.Load() != want || *newcomer.secret.Load() != want {
		t.Errorf("got %v and %v, want %v", mesh.secret.Load(), newcomer.secret.Load(), want)
	}
}

func TestALoneNodeCreatesNoSecretBeforeItHasRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(network).add(t, "a", openTestDir(t))
		ctx, stop := context.WithTimeout(t.Context(), time.Minute+time.Millisecond)
		defer stop()
		n.hasRoutes = func() bool { return ctx.Err() != nil } // it gets routes just before it stops
		go runWithMonitor(ctx, n.Limiter)
		time.Sleep(time.Minute)
		if _, ok := n.state.Get(secretKey); ok {
			t.Error("an empty node has created a secret")
		}
		<-n.ended
		if _, ok := n.state.Get(secretKey); !ok {
			t.Error("the node has stopped without the secret that it has used")
		}
	})
}
