package envoys

import (
	"crypto/rand"
	"hash/fnv"
	"maps"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/meshgw/meshgw/api"
)

// knownFor is how long an Envoy stays known after its last report. One that has lost its replica is named for that
// long, and one whose machine is gone then stops failing commands.
const knownFor = 5 * time.Minute

// never is the age of something that has not happened.
const never = 100 * 365 * 24 * time.Hour

// Bounds of one node's registry, which the role read can fill.
const (
	maxStreams   = 2000
	maxInherited = 5 * maxStreams // from nodes that have stopped
	maxEndpoints = 100_000
	maxText      = 128 // bytes of an ID
)

// registry has the reports that one node has received. It reads no clock, and is not safe for concurrent use.
type registry struct {
	process string // begins each mark, so that the marks of other nodes and earlier processes do not count
	started time.Time

	streams map[string]stream
	offers  map[uint64]offer // by the hash of the endpoint's URL
	savedAt time.Time        // zero if a stream has opened or ended since
}

type stream struct {
	api.EnvoyStream
	origin           string // the node that got the reports, if it has handed the stream over
	opened, reported time.Time
	acknowledged     time.Time // the moment of its mark; zero if it has no valid mark
	caughtUp         time.Time // the last report before which Envoy may have used a state from another stream or node
}

// offer is an endpoint that Envoys have been told to call.
type offer struct {
	listed time.Time // the last report that had the endpoint
	used   time.Time // the last report before which an Envoy may have had the endpoint
}

func newRegistry(now time.Time) *registry {
	return &registry{
		process: rand.Text() + "-",
		started: now,
		streams: map[string]stream{},
		offers:  map[uint64]offer{},
	}
}

func (r *registry) mark(now time.Time) string {
	return r.process + strconv.FormatInt(int64(now.Sub(r.started)), 10)
}

// momentOf returns the moment that a mark names, or zero if this process has not made the mark.
func (r *registry) momentOf(mark string, now time.Time) time.Time {
	text, isOwn := strings.CutPrefix(mark, r.process)
	elapsed, err := strconv.ParseInt(text, 10, 64)
	moment := r.started.Add(time.Duration(elapsed))
	if !isOwn || err != nil || elapsed < 0 || moment.After(now) {
		return time.Time{}
	}
	return moment
}

// keyOf is the same at all nodes, so that offers can be handed over. A collision only prolongs a drain.
func keyOf(url string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(strings.TrimRight(url, "/"))) // a hash never fails
	return h.Sum64()
}

// add records a report. If it returns an error, which is an *api.Problem, it has recorded nothing.
func (r *registry) add(now time.Time, report api.EnvoyReport) error {
	r.expire(now)
	if err := r.check(report); err != nil {
		return err
	}
	oldest := now // the oldest state that one of these Envoys may have used since its previous report
	for _, s := range report.Streams {
		before, isKnown := r.streams[s.Stream]
		if !isKnown || s.Ended != before.Ended {
			r.savedAt = time.Time{}
		}
		if before.acknowledged.Before(oldest) {
			oldest = before.acknowledged
		}
		caughtUp := before.caughtUp
		if before.acknowledged.IsZero() {
			caughtUp = now
		}
		r.streams[s.Stream] = stream{
			EnvoyStream:  s,
			opened:       now.Add(-time.Duration(s.OpenMillis) * time.Millisecond),
			reported:     now,
			acknowledged: r.momentOf(s.Mark, now),
			caughtUp:     caughtUp,
		}
	}
	for key, o := range r.offers {
		if !oldest.After(o.listed) {
			r.offers[key] = offer{listed: o.listed, used: now}
		}
	}
	for _, url := range report.Endpoints {
		r.offers[keyOf(url)] = offer{listed: now, used: now}
	}
	r.dropReplaced(now)
	return nil
}

func (r *registry) check(report api.EnvoyReport) error {
	invalid := func(format string, args ...any) error {
		return api.NewProblem(http.StatusUnprocessableEntity, format, args...)
	}
	streams := r.ownStreams()
	for i, s := range report.Streams {
		address, err := netip.ParseAddr(s.Address)
		switch {
		case s.Stream == "" || max(len(s.Stream), len(s.ID), len(s.Mark)) > maxText:
			return invalid("streams[%d]: expected a stream, and at most %d bytes in each text", i, maxText)
		case strings.ContainsFunc(s.ID, func(c rune) bool { return !unicode.IsPrint(c) }):
			return invalid("streams[%d].id: expected printable text", i)
		case err != nil || address.Zone() != "":
			return invalid("streams[%d].address: expected an IP address without a zone", i)
		case s.OpenMillis < 0 || s.OpenMillis > never.Milliseconds():
			return invalid("streams[%d].open_ms: expected the age of the stream", i)
		}
		if _, isKnown := r.streams[s.Stream]; !isKnown {
			streams++
		}
	}
	if streams > maxStreams {
		return invalid("a node keeps at most %d Envoys: run meshgw-xds beside more nodes", maxStreams)
	}
	endpoints := len(r.offers)
	for _, url := range report.Endpoints {
		if _, isKnown := r.offers[keyOf(url)]; !isKnown {
			endpoints++
		}
	}
	if endpoints > maxEndpoints {
		return invalid("a node keeps at most %d endpoints that Envoys call", maxEndpoints)
	}
	return nil
}

func (r *registry) expire(now time.Time) {
	maps.DeleteFunc(r.streams, func(_ string, s stream) bool { return now.Sub(s.reported) >= knownFor })
	maps.DeleteFunc(r.offers, func(_ uint64, o offer) bool { return now.Sub(o.used) >= knownFor })
}

// dropReplaced keeps an Envoy that reconnects all the time from filling the registry.
func (r *registry) dropReplaced(now time.Time) {
	var s survey
	s.add("", now, r.knowledge(now, ""))
	kept := make(map[string]stream, len(r.streams))
	for _, e := range withoutReplaced(s.envoys) {
		kept[e.Stream] = r.streams[e.Stream]
	}
	r.streams = kept
}

// knowledge is the answer of one node. Each duration is the time since an event.
type knowledge struct {
	Streams []streamAges `json:"streams"`

	// Listed and Used are the ages of the offer of the endpoint that was asked for.
	Listed time.Duration `json:"listed"`
	Used   time.Duration `json:"used"`
}

type streamAges struct {
	Stream   string `json:"stream"`
	ID       string `json:"id"`
	Address  string `json:"address"`
	Origin   string `json:"origin,omitempty"`
	Rejected bool   `json:"rejected,omitempty"`
	Ended    bool   `json:"ended,omitempty"`
	Closed   bool   `json:"closed,omitempty"`

	Opened       time.Duration `json:"opened"`
	Reported     time.Duration `json:"reported"`
	Acknowledged time.Duration `json:"acknowledged"`
	CaughtUp     time.Duration `json:"caught_up"`
}

func (r *registry) knowledge(now time.Time, url string) knowledge {
	age := func(t time.Time) time.Duration { return min(now.Sub(t), never) }
	o := r.offers[keyOf(url)]
	k := knowledge{Listed: age(o.listed), Used: age(o.used)}
	for _, s := range r.streams {
		if age(s.reported) >= knownFor {
			continue
		}
		k.Streams = append(k.Streams, streamAges{
			Stream:       s.Stream,
			ID:           s.ID,
			Address:      s.Address,
			Origin:       s.origin,
			Rejected:     s.Rejected,
			Ended:        s.Ended || s.Closed,
			Closed:       s.Closed,
			Opened:       age(s.opened),
			Reported:     age(s.reported),
			Acknowledged: age(s.acknowledged),
			CaughtUp:     age(s.caughtUp),
		})
	}
	return k
}
