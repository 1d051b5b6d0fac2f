package table

import (
	"cmp"
	"iter"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/problem"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/telemetry"
)

const (
	blameDelay       = time.Minute // between the start of a version and its first failure
	minBlameFailures = 3           // fewer failures are not reported
	blameTrial       = time.Second // a version that has served a route for longer did not break it
)

// routeFailures are the failed requests of one route, or of one path if no route matched.
type routeFailures struct {
	route, path string
	upstream    string
	// byVersion has the failures by the version of the table that served them.
	byVersion map[uint64]failures
	last      time.Time
	// newest is the highest version of the table with which a request failed.
	newest uint64
	cause  string
}

type failures struct {
	count int
	first time.Time
}

// culprit returns the index of the change with which the failures began, and all failures since then. An
// earlier occurrence that was mended does not count. The index is -1 if there is none.
func (t *routeFailures) culprit(history []replica.Revision, served map[string]uint64) (at int, since failures) {
	at = -1
	for i, rev := range history { // the newest first
		if rev.Stamp.Version > t.newest || !affects(rev, t, served) {
			continue
		}
		until := uint64(math.MaxUint64)
		found := failures{}
		if at >= 0 {
			until = history[at].Stamp.Version
		}
		for version, f := range t.byVersion {
			if version >= rev.Stamp.Version && version < until {
				found.add(f)
			}
		}
		if found.count == 0 {
			break // the requests worked before the change history[at]
		}
		since.add(found)
		at = i
	}
	return at, since
}

func (f *failures) add(o failures) {
	if f.count == 0 || o.first.Before(f.first) {
		f.first = o.first
	}
	f.count += o.count
}

// findBlame returns the change of the table after which requests began to fail, or nil if
// there is none. began returns when this node began to serve a version, succeeded whether a
// request to a route was successful with a version before a time.
func findBlame(
	now time.Time,
	records iter.Seq[telemetry.Record],
	history []replica.Revision,
	began func(version uint64) time.Time,
	succeeded func(route string, version uint64, before time.Time) bool,
) *api.Blame {
	all := map[string]*routeFailures{}
	served := map[string]uint64{} // by path, the newest version that answered it successfully
	for r := range records {
		if r.OnTrial {
			continue // a trial ends by itself
		}
		route := string(r.Route)
		path := string(r.Host) + string(r.Path)
		if !isFailure(&r) {
			if r.Status > 0 && r.Status < http.StatusBadRequest {
				served[path] = max(served[path], r.Version)
			}
			continue
		}
		key := cmp.Or(route, " "+path)
		t := all[key]
		if t == nil {
			t = &routeFailures{route: route, path: path, byVersion: map[uint64]failures{}}
			all[key] = t
		}
		f := t.byVersion[r.Version]
		f.add(failures{1, r.Start})
		t.byVersion[r.Version] = f
		t.newest = max(t.newest, r.Version)
		if r.Start.After(t.last) {
			t.last = r.Start
		}
		t.upstream = cmp.Or(r.Upstream, t.upstream)
		why := causeOf(&r)
		if t.cause == "" || len(r.Attempts) > 0 {
			t.cause = why
		}
	}
	var worst *api.Blame
	for _, t := range all {
		at, failed := t.culprit(history, served)
		if at < 0 || failed.count < minBlameFailures {
			continue
		}
		version := history[at].Stamp
		since := began(version.Version)
		isRecent := !since.IsZero() && now.Sub(since) <= SinceWindow
		failedSoon := failed.first.Sub(since) <= blameDelay
		stillFails := now.Sub(t.last) <= blameDelay
		if !isRecent || !failedSoon || !stillFails {
			continue
		}
		mended := slices.ContainsFunc(history[:at], func(rev replica.Revision) bool {
			return rev.Stamp.Version > t.newest && affects(rev, t, served)
		})
		if mended || (worst != nil && failed.count <= worst.Failed) {
			continue
		}
		if t.route == "" || !succeeded(t.route, version.Version, failed.first.Add(-blameTrial)) {
			worst = &api.Blame{
				Version: version.String(),
				Since:   since,
				Route:   t.route,
				Path:    t.path,
				Failed:  failed.count,
				Cause:   t.cause,
				Undo:    "meshgw routes history",
			}
			if at+1 < len(history) { // without the first version there would be no routes
				worst.Undo = "meshgw routes undo " + version.String()
			}
		}
	}
	return worst
}

// isFailure reports whether the route table can be the cause of a response.
func isFailure(r *telemetry.Record) bool {
	isServerError := r.Status >= http.StatusInternalServerError && r.Error != problem.Maintenance.String()
	return isServerError || r.Error == "no_route" || r.Error == "upstream_reset"
}

// causeOf returns why a request failed. The outcome of the last attempt says more than the
// error of the whole request.
func causeOf(r *telemetry.Record) string {
	if n := len(r.Attempts); n > 0 && r.Attempts[n-1].Outcome != "ok" {
		return r.Attempts[n-1].Endpoint + ": " + r.Attempts[n-1].Outcome
	}
	return cmp.Or(r.Detail, r.Error, strconv.Itoa(r.Status))
}

// affects reports whether a changeset changed the route or the upstream of the failed
// requests.
func affects(rev replica.Revision, t *routeFailures, served map[string]uint64) bool {
	for _, c := range rev.Changes {
		switch {
		case t.route == "": // the path was served before, so its route was deleted or changed
			wasServed := served[t.path] > 0 && served[t.path] < rev.Stamp.Version
			if c.Kind == "route" && c.Action != "added" && wasServed {
				return true
			}
		case c.Kind == "route" && c.Name == t.route, c.Kind == "upstream" && c.Name == t.upstream:
			return true
		}
	}
	return false
}

// Blame returns the change after which recent requests of this node began to fail, or nil.
//
// Deprecated: It judges single requests, so ordinary errors can make it blame a harmless change. Nodes do not use it.
// Ask the doctor instead, which compares the shares of failed requests in the whole mesh.
func (r *Routes) Blame(now time.Time, requests *telemetry.Ring) *api.Blame {
	return findBlame(
		now,
		requests.Notable(now.Add(-SinceWindow)),
		r.store.Outline(),
		r.ServedSince,
		requests.HasSuccess,
	)
}
