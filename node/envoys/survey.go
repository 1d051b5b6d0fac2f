package envoys

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/routetable"
)

const (
	// staleAfter must not exceed the wait of a drain, so that an Envoy which has missed that wait is stale.
	staleAfter = confirm.EnvoyTimeout

	// silentAfter is the time without a report after which a stream counts as lost. It allows for two late polls.
	silentAfter = 3 * time.Second

	// returnsWithin is how long an Envoy that has closed its stream is still awaited. If it has not stopped, but has
	// given up on a replica that hung, its bootstrap file makes it connect again within two seconds.
	returnsWithin = 3 * time.Second

	// noticedWithin is how long meshgw-xds may report a stream whose network is broken, until its pings fail.
	noticedWithin = 45 * time.Second

	// transitTime bounds the error in comparing the ages that two nodes report.
	transitTime = time.Second
)

// survey is what the nodes know about Envoys at one moment.
type survey struct {
	envoys     []sighting
	unanswered []api.Unanswered
	failed     int // how many of the unanswered nodes have failed, and are not worth waiting for

	left time.Duration // how long requests to the endpoint that was asked for may still wait for a response
}

// sighting is a stream as one node knows it.
type sighting struct {
	streamAges
	node        string
	asked       time.Time // a moment before the node measured the ages, so no event seems later than it was
	hasEndpoint bool      // it has not acknowledged a state without the endpoint that was asked for
	hadEndpoint bool      // the same is true of a stream that it has replaced
}

func (s *survey) add(node string, asked time.Time, k knowledge) {
	for _, ages := range k.Streams {
		hasEndpoint := k.Listed < never && ages.Acknowledged >= k.Listed
		origin := cmp.Or(ages.Origin, node)
		s.envoys = append(s.envoys, sighting{streamAges: ages, node: origin, asked: asked, hasEndpoint: hasEndpoint})
	}
	// A direct route cannot have a timeout of its own.
	s.left = max(s.left, routetable.DefaultResponseTimeout-k.Used)
}

func (e sighting) ago(age time.Duration) time.Time { return e.asked.Add(-age) }

func (e sighting) isLost() bool { return e.Ended || e.Reported > silentAfter }

func (e sighting) hasStopped() bool { return e.Closed && e.Reported >= returnsWithin }

// isReplacedBy reports whether the Envoy of a stream has gone on to open another stream with the same ID and address.
// Streams that were open at the same time belong to two Envoys that share a bootstrap file.
func (e sighting) isReplacedBy(other sighting) bool {
	doubt := transitTime
	if e.Ended && !e.Closed {
		doubt = noticedWithin
	}
	opened := other.ago(other.Opened)
	return e.isLost() && opened.After(e.ago(e.Opened)) && opened.After(e.ago(e.Reported+doubt))
}

// withoutReplaced returns the last stream of each Envoy, ordered by ID and address.
func withoutReplaced(all []sighting) (kept []sighting) {
	// A stream that was handed over is reported again when its node has restarted.
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.Stream, b.Stream), b.ago(b.Reported).Compare(a.ago(a.Reported)))
	})
	all = slices.CompactFunc(all, func(a, b sighting) bool { return a.Stream == b.Stream })
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(
			cmp.Compare(a.ID, b.ID),
			cmp.Compare(a.Address, b.Address),
			b.ago(b.Opened).Compare(a.ago(a.Opened)),
		)
	})
	newest := 0 // the index in kept of the newest stream with this ID and address
	for i, e := range all {
		switch {
		case i == 0 || e.ID != kept[newest].ID || e.Address != kept[newest].Address:
			newest = len(kept)
			kept = append(kept, e)
		case !e.isReplacedBy(kept[newest]):
			kept = append(kept, e)
		case e.hasEndpoint:
			kept[newest].hadEndpoint = true
		}
	}
	return kept
}

func (e sighting) isStale() bool { return min(e.Acknowledged, e.Opened) >= staleAfter && !e.Closed }

// whyLate returns the likely reason why the Envoy lacks a change.
func (e sighting) whyLate() string {
	switch {
	case e.Ended:
		return "has lost its connection to the meshgw-xds of " + e.node
	case e.isLost():
		return "is no longer reported by the meshgw-xds of " + e.node
	case e.Rejected:
		return "has rejected an update from the meshgw-xds of " + e.node
	}
	return "has not answered the meshgw-xds of " + e.node
}

func (e sighting) describe() api.Envoy {
	envoy := api.Envoy{ID: e.ID, Address: e.Address, Node: e.node}
	if e.isStale() {
		envoy.Stale = e.whyLate()
	}
	return envoy
}

func (s survey) list() api.Envoys {
	all := api.Envoys{Envoys: []api.Envoy{}, Unanswered: s.unanswered}
	for _, e := range s.envoys {
		if !e.Closed {
			all.Envoys = append(all.Envoys, e.describe())
		}
	}
	return all
}

// lateFor names the Envoys that have not acknowledged a state that was read after a moment.
func (s survey) lateFor(moment time.Time) []string {
	return s.name(func(e sighting) bool { return !e.ago(e.Acknowledged).After(moment) })
}

func (s survey) endpointUse() (late []string, left time.Duration) {
	late = s.name(func(e sighting) bool { return e.hasEndpoint || e.isStale() })
	if len(s.envoys) == 0 { // the requests of an Envoy end when it stops
		return late, 0
	}
	left = s.left
	for _, e := range s.envoys {
		if e.hadEndpoint { // it went on calling the endpoint while no replica reported it
			left = max(left, routetable.DefaultResponseTimeout-e.CaughtUp)
		}
	}
	return late, left
}

// name returns an entry that api.NamesEnvoy accepts for each late Envoy, and for each node that has not answered.
func (s survey) name(isLate func(sighting) bool) (all []string) {
	for _, e := range s.envoys {
		if isLate(e) {
			all = append(all, fmt.Sprintf("%s (it %s)", e.describe().Text(), e.whyLate()))
		}
	}
	for _, u := range s.unanswered {
		all = append(all, fmt.Sprintf("Envoy instances of %s (the node does not respond: %s)", u.Node, u.Reason))
	}
	return all
}
