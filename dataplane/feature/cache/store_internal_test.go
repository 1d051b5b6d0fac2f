package cache

import (
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/internal/state/saved"
)

func placeOf(n int) place {
	target := fmt.Sprint("/products/", n)
	return place{key: sha256.Sum256([]byte(target)), route: "shop", url: url{"shop.example.com", target}}
}

// filledStore returns a store with the entries for placeOf(0) to placeOf(n-1).
func filledStore(n int) *store {
	s := newStore(func(int64) {})
	s.configure(4<<30, map[revision]bool{{}: true})
	for i := range n {
		s.put(change{place: placeOf(i), add: &entry{}})
	}
	return s
}

func TestRevalidationsDuringAPurgeBringNoResponseBack(t *testing.T) {
	const n = 20 * scanStep
	s := filledStore(n)
	var purged atomic.Bool
	var requests sync.WaitGroup
	requests.Go(func() {
		var found []change
		for i := 0; !purged.Load(); i++ {
			at := placeOf(i % n)
			if r, since := s.find(at.key); r != nil {
				found = append(found, change{place: at, since: since, add: &entry{}, outdated: r.variants[0]})
			}
		}
		for _, c := range found {
			s.put(c)
		}
	})
	s.purge(newSelection([]*purge{{}}, nil))
	purged.Store(true)
	requests.Wait()
	if got := s.usage(); got.entries != 0 || got.bytes != 0 {
		t.Errorf("got %+v, want an empty store", got)
	}
}

// BenchmarkLookupDuringAPurge reports the longest wait of a lookup as a share of the time that a purge takes.
func BenchmarkLookupDuringAPurge(b *testing.B) {
	s, p := filledStore(400_000), &purge{}
	for i := range maxPerRequest {
		p.Prefixes = append(p.Prefixes, fmt.Sprint("/other/", i))
	}
	var shares []float64
	for b.Loop() {
		var done atomic.Bool
		var longest time.Duration
		began := time.Now()
		go func() {
			s.purge(newSelection([]*purge{p}, nil))
			done.Store(true)
		}()
		for !done.Load() {
			asked := time.Now()
			s.find(key{})
			longest = max(longest, time.Since(asked))
			time.Sleep(100 * time.Microsecond)
		}
		shares = append(shares, float64(longest)/float64(time.Since(began)))
	}
	b.ReportMetric(slices.Max(shares), "wait/purge")
}

// silentBody is a body whose upstream sends nothing until end is closed.
type silentBody struct {
	exchange.ResponseBody
	end chan struct{}
}

func (b silentBody) Next() ([]byte, error) {
	<-b.end
	return nil, io.ErrUnexpectedEOF
}

func TestHowLongRequestsWaitForALateBody(t *testing.T) {
	for name, c := range map[string]struct {
		length                  int64
		ownLifetime, slowClient bool
		wait                    time.Duration
		laterRequestsWait       bool
	}{
		"a possible stream": {length: -1, wait: bodyWait},
		"a slow page":       {length: -1, ownLifetime: true, wait: maxWait},
		"a slow client":     {length: 100, ownLifetime: true, slowClient: true, wait: bodyWait, laterRequestsWait: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, at, began := filledStore(0), placeOf(0), time.Now()
			f, _ := s.join(flightKey{key: at.key}, nil, true, false)
			leader := &fetch{lookup: lookup{route: &route{cache: &cache{store: s}}, now: began}, place: at, flight: f}
			body := silentBody{end: make(chan struct{})}
			defer close(body.end)
			leader.fill = newFill(leader, &entry{policy: httpcache.Policy{HasOwnLifetime: c.ownLifetime}}, body, c.length)
			if !c.slowClient {
				go func() { _, _ = leader.fill.Next() }()
			}
			<-f.done
			r, _ := s.find(at.key)
			if got := time.Since(began); got != c.wait || (r == nil) != c.laterRequestsWait {
				t.Errorf("%s: the requests waited for %v, want %v; later requests wait: %v", name, got, c.wait, r == nil)
			}
		})
	}
}

func TestARequestStopsWaitingForAFetchThatDoesNotEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := &exchange.Exchange{Disconnect: &exchange.DisconnectWatcher{}}
		x.Disconnect.Reset()
		if await(x, &flight{}, time.After(maxWait)) || x.Queued != maxWait {
			t.Errorf("the request was queued for %v, want it to give up after %v", x.Queued, maxWait)
		}
	})
}

// forgetfulDir is a data directory that keeps nothing.
type forgetfulDir struct{ saved.Dir }

func (forgetfulDir) Read(string) ([]byte, error) { return nil, nil }
func (forgetfulDir) Write(string, []byte) error  { return nil }

func TestAPurgeIsKeptForLongerThanAnyResponse(t *testing.T) {
	now := time.Now()
	ps := newPurges(func() time.Time { return now }, func([]*purge) {})
	if err := ps.saved.File.Open(saved.Node{Dir: forgetfulDir{}, Log: zerolog.Nop()}); err != nil {
		t.Fatal(err)
	}
	if _, err := ps.add(&purge{}); err != nil {
		t.Fatal(err)
	}
	for i, pause := range []time.Duration{httpcache.MaxResidence, time.Hour} {
		now = now.Add(pause)
		err := ps.expire()
		if count, _ := ps.values.Size(); err != nil || count != 1-i || len(ps.applied) != count {
			t.Errorf("step %d: got %d purges and the error %v, want %d purges", i, count, err, 1-i)
		}
	}
}
