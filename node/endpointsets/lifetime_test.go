package endpointsets_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/endpointsets"
)

type forgetfulDir struct{ saved.Dir }

func (forgetfulDir) Read(string) ([]byte, error) { return nil, nil }
func (forgetfulDir) Write(string, []byte) error  { return nil }
func (forgetfulDir) Exists(string) bool          { return false }

func start(t *testing.T, node string) *endpointsets.Sets {
	t.Helper()
	sets := endpointsets.New(node, "eu", time.Now, func() {})
	if err := sets.File.Open(saved.Node{Dir: forgetfulDir{}}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go sets.Run(ctx, zerolog.Nop())
	return sets
}

func put(t *testing.T, sets *endpointsets.Sets, name, lifetime string) {
	t.Helper()
	if _, err := sets.PutEndpointSet(api.EndpointSetRequest{Name: name, Addresses: []string{"10.0.0.7:80"}, Lifetime: lifetime}, "docker"); err != nil {
		t.Fatal(err)
	}
}

// copyOf returns a node that has the state of sets.
func copyOf(t *testing.T, sets *endpointsets.Sets, node string) *endpointsets.Sets {
	t.Helper()
	other := start(t, node)
	if err := other.Merge(sets.Values().Snapshot()); err != nil {
		t.Fatal(err)
	}
	return other
}

func wantAddresses(t *testing.T, when string, sets *endpointsets.Sets, name string, want int) {
	t.Helper()
	if got := len(sets.Find(name)[0].Addresses); got != want {
		t.Errorf("%s: %s has %d addresses, want %d", when, name, got, want)
	}
}

func TestASetIsEmptiedOnAllNodesUnlessItsSourceRenewsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sets := start(t, "a")
		put(t, sets, "cart", "10s")
		put(t, sets, "fixed", "")
		for range 3 {
			time.Sleep(9 * time.Second)
			if got := sets.Renew("docker").Renewed; got != 1 {
				t.Fatalf("got %d renewed sets, want 1", got)
			}
		}
		time.Sleep(9 * time.Second)
		sets.Renew("another-source")
		wantAddresses(t, "within the lifetime", copyOf(t, sets, "b"), "cart", 1)

		time.Sleep(2 * time.Second)
		if got := sets.Renew("docker").Renewed; got != 0 {
			t.Errorf("got %d renewed sets after the lifetime, want 0", got)
		}
		wantAddresses(t, "after the lifetime", copyOf(t, sets, "b"), "cart", 0)
		wantAddresses(t, "after the lifetime", sets, "fixed", 1)
		put(t, sets, "cart", "10s")
		wantAddresses(t, "after a new write", sets, "cart", 1)
	})
}

func TestASetFromBeforeARestartHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := start(t, "a")
		put(t, before, "cart", "10s")
		put(t, before, "shop", "10s")
		sets := copyOf(t, before, "a")
		wantAddresses(t, "after the restart", sets, "cart", 0)
		time.Sleep(5 * time.Second)
		put(t, sets, "shop", "10s")
		if got := sets.Renew("docker").Renewed; got != 1 {
			t.Errorf("got %d renewed sets, want only the set that was written again", got)
		}
		time.Sleep(8 * time.Second)
		wantAddresses(t, "on another node", copyOf(t, sets, "b"), "cart", 0)
		wantAddresses(t, "after an equal write", sets, "shop", 1)
	})
}

func TestAnInvalidLifetimeIsRejected(t *testing.T) {
	sets := endpointsets.New("a", "eu", time.Now, func() {})
	for _, lifetime := range []string{"10", "0s", "-1s", "999ms", "25h"} {
		if _, err := sets.PutEndpointSet(api.EndpointSetRequest{Name: "cart", Lifetime: lifetime}, ""); err == nil || sets.Find("cart") != nil {
			t.Errorf("the lifetime %s was accepted", lifetime)
		}
	}
}

func TestOtherNodesOfTheRegionDoNotUseASetThatIsOnlyForOneNode(t *testing.T) {
	sets := start(t, "a")
	if _, err := sets.PutEndpointSet(api.EndpointSetRequest{Name: "cart", Addresses: []string{"172.17.0.2:80"}, NodeOnly: true}, "docker"); err != nil {
		t.Fatal(err)
	}
	wantAddresses(t, "on its node", sets, "cart", 1)
	wantAddresses(t, "on another node", copyOf(t, sets, "b"), "cart", 0)
}
