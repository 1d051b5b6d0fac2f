package discovery_test

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
)

// followed is a Hosts that refreshes itself every 100 ms, as the data plane has it.
type followed struct {
	*discovery.Hosts
	changes atomic.Int64
	log     bytes.Buffer
}

func follow(t *testing.T, n *names, hosts ...string) *followed {
	t.Helper()
	f, stop := &followed{}, make(chan struct{})
	var running sync.WaitGroup
	f.Hosts = discovery.NewHosts(n.lookup, zerolog.New(zerolog.SyncWriter(&f.log)), running.Go, func() { f.changes.Add(1) })
	running.Go(func() {
		for {
			select {
			case <-time.After(100 * time.Millisecond):
				f.Refresh(time.Now())
			case <-stop:
				return
			}
		}
	})
	t.Cleanup(func() {
		close(stop)
		running.Wait()
	})
	wanted := map[string]bool{}
	for _, host := range hosts {
		wanted[host] = true
	}
	f.SetNames(wanted)
	return f
}

func TestNamesAreLookedUpAgainThoughNobodyAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &names{answers: []netip.Addr{ip(2), ip(1), ip(2)}}
		f := follow(t, n, "a.test")
		time.Sleep(time.Second)
		if got := f.Addresses("a.test"); !slices.Equal(got, []netip.Addr{ip(1), ip(2)}) {
			t.Errorf("got %v, want each once, in order", got)
		}
		n.set(nil, ip(3))
		time.Sleep(12 * time.Second)
		if got := f.Addresses("a.test"); !slices.Equal(got, []netip.Addr{ip(3)}) || f.changes.Load() != 2 {
			t.Errorf("12 s after the change: %v after %d changes", got, f.changes.Load())
		}
		n.set(nil, netip.MustParseAddr("::ffff:10.0.0.3"))
		time.Sleep(time.Minute)
		if f.changes.Load() != 2 {
			t.Error("the same address in IPv6's words is none other")
		}
	})
}

func TestANameThatVanishesKeepsItsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &names{answers: []netip.Addr{ip(1)}}
		f := follow(t, n, "a.test")
		time.Sleep(time.Second)
		for name, err := range map[string]error{"an error": errors.New("server misbehaving"), "an empty answer": nil} {
			n.set(err)
			time.Sleep(time.Minute)
			if got := f.Addresses("a.test"); !slices.Equal(got, []netip.Addr{ip(1)}) {
				t.Errorf("after %s: %v", name, got)
			}
		}
		if warned := strings.Count(f.log.String(), `"level":"warn"`); warned != 1 {
			t.Errorf("warned %d times, want once:\n%s", warned, f.log.String())
		}
		n.set(nil, ip(2))
		time.Sleep(4 * time.Second) // sooner than if all were well
		if got := f.Addresses("a.test"); !slices.Equal(got, []netip.Addr{ip(2)}) {
			t.Errorf("when it is back: %v", got)
		}
	})
}

// Its addresses may belong to another service by then.
func TestANameThatDoesNotExistAnyMoreLosesItsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &names{answers: []netip.Addr{ip(1)}}
		f := follow(t, n, "a.test")
		time.Sleep(time.Second)
		n.set(&net.DNSError{Err: "no such host", IsNotFound: true})
		time.Sleep(25 * time.Second)
		if got := f.Addresses("a.test"); len(got) != 1 || f.IsGone("a.test") {
			t.Errorf("%v after 25 s", got)
		}
		time.Sleep(25 * time.Second)
		if got := f.Addresses("a.test"); len(got) != 0 || !f.IsGone("a.test") || f.changes.Load() != 2 {
			t.Errorf("%v after 50 s, and %d changes", got, f.changes.Load())
		}
		n.set(nil, ip(2))
		time.Sleep(4 * time.Second)
		if got := f.Addresses("a.test"); len(got) != 1 || f.IsGone("a.test") {
			t.Errorf("%v when it is back", got)
		}
	})
}

func TestNamesThatNobodyWantsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &names{answers: []netip.Addr{ip(1)}}
		f := follow(t, n, "a.test")
		time.Sleep(time.Second)
		f.SetNames(nil)
		asked := n.asked
		time.Sleep(time.Minute)
		if got := f.Addresses("a.test"); got != nil || n.asked != asked {
			t.Errorf("it has %v, and was looked up %d times more", got, n.asked-asked)
		}
	})
}

func TestAnAddressThatFailsHastensTheLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &names{answers: []netip.Addr{ip(1)}}
		f := follow(t, n, "a.test")
		time.Sleep(time.Second)
		n.set(nil, ip(2))
		for range 30 {
			f.RefreshSoon("a.test")
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(200 * time.Millisecond)
		if got := f.Addresses("a.test"); !slices.Equal(got, []netip.Addr{ip(2)}) || n.asked > 3 {
			t.Errorf("got %v after %d lookups", got, n.asked)
		}
	})
}
