package trend

import (
	"cmp"
	"slices"
	"time"
)

// Route has the recent requests of one route, on one node or on several. The route without a name has the requests that
// match no route.
type Route struct {
	Name     string `json:"name"`
	Upstream string `json:"upstream,omitempty"` // empty unless the route has exactly one upstream
	TCP      bool   `json:"tcp,omitempty"`

	// Hanging counts the requests that are waiting much longer than usual. A Tracker does not know them.
	Hanging uint64 `json:"hanging,omitzero"`

	Instant Tally `json:"instant,omitzero"` // the last two to four seconds; nodes of 0.10.0 omit it

	Latest Tally `json:"latest,omitzero"` // the last 10 seconds, as on the status page; nodes of 0.10.0 omit it
	Moment Tally `json:"moment,omitzero"` // the last 20 seconds
	Minute Tally `json:"minute,omitzero"`
	Period Tally `json:"period,omitzero"` // the last five minutes

	UsualWaits Tally         `json:"usual_waits,omitzero"` // has only All and Slow; zero while the route is new
	SlowFrom   time.Duration `json:"slow_from,omitzero"`   // the wait from which a request is slow

	Outage Outage `json:"outage,omitzero"` // zero if no request has failed lately

	Changes []Effect `json:"changes,omitempty"` // newest first
}

// Merge adds the requests of another node. It does not keep or change the slices of o.
func (r *Route) Merge(o *Route) {
	r.Name = o.Name
	r.Upstream = cmp.Or(r.Upstream, o.Upstream)
	r.TCP = r.TCP || o.TCP
	r.Hanging += o.Hanging
	r.Instant.Add(cmp.Or(o.Instant, o.Latest, o.Moment)) // a node without newer requests shows no recovery
	r.Latest.Add(o.Latest)
	r.Moment.Add(o.Moment)
	r.Minute.Add(o.Minute)
	r.Period.Add(o.Period)
	r.UsualWaits.Add(o.UsualWaits)
	if o.Minute[Slow] > 0 && (r.SlowFrom == 0 || o.SlowFrom < r.SlowFrom) {
		r.SlowFrom = o.SlowFrom
	}
	if o.Outage.Failed > r.Outage.Failed { // the busiest node knows best when the failures began
		r.Outage = o.Outage
	}
	for _, e := range o.Changes {
		if i := slices.IndexFunc(r.Changes, func(own Effect) bool { return own.Version == e.Version }); i >= 0 {
			r.Changes[i].merge(&e)
		} else {
			r.Changes = append(r.Changes, e)
		}
	}
	slices.SortStableFunc(r.Changes, func(a, b Effect) int { return cmp.Compare(a.Age, b.Age) })
}

// Failing returns the window with the higher share of failed requests, and whether that share is a problem. The last
// minute counts too, because a new incident needs long to show in five minutes.
func (r *Route) Failing() (window Tally, isProblem bool) {
	if r.Minute.IsFailing() && r.Minute.Share(Failed) > r.Period.Share(Failed) {
		return r.Minute, true
	}
	return r.Period, r.Period.IsFailing()
}

// Slowed returns the window in which the share of slow requests has risen sharply, if there is such a window.
func (r *Route) Slowed() (window Tally, isProblem bool) {
	for _, window := range [...]Tally{r.Moment, r.Minute} {
		if window.hasRisen(r.UsualWaits, Slow, certain) {
			return window, true
		}
	}
	return Tally{}, false
}

// IsStillSlow reports whether the latest requests of a route that has slowed are slow too. A short window
// can show the recovery, because the requests of a hang all end at once when the service has recovered.
func (r *Route) IsStillSlow() bool {
	usual := r.UsualWaits.Share(Slow)
	rise := r.Moment.Share(Slow) - usual
	for _, window := range [...]Tally{r.Instant, r.Latest} {
		if rise*float64(window.base(Slow)) >= 2*MinRequests && window.Share(Slow)-usual < rise/5 {
			return false
		}
	}
	return r.Moment.base(Slow) < MinRequests || r.Moment.exceeds(r.UsualWaits, Slow)
}

// RejectsMore reports whether the share of rejected requests in the last minute is far above the share in the four
// minutes before it, which it returns.
func (r *Route) RejectsMore() (usual Tally, hasRisen bool) {
	usual = r.Period.without(r.Minute)
	return usual, r.Minute.hasRisen(usual, Rejected, certain)
}

// WithHanging returns the latest requests, as if those that hang had failed just now.
func (r *Route) WithHanging() Tally {
	all := r.Latest
	all.Add(Tally{All: r.Hanging, Failed: r.Hanging})
	return all
}

// Trouble returns the highest recent share of failed, hanging, rejected or slow requests.
func (r *Route) Trouble() float64 {
	failed := max(r.Period.Share(Failed), r.Minute.Share(Failed), r.WithHanging().Share(Failed))
	return max(failed, r.Minute.Share(Rejected), r.Minute.Share(Slow))
}
