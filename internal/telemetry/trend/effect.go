package trend

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Change is a change of the route table that concerns a route.
type Change struct {
	Version string    `json:"version"` // as VERSION@NODE
	Since   time.Time `json:"-"`       // when the node began to serve it

	Deletes bool `json:"deletes,omitempty"` // the change deletes the route
	// OnlyTenants means that the change concerns the route only through the tenants, which have the API keys.
	OnlyTenants bool `json:"only_tenants,omitempty"`

	// Fallbacks returns the routes that can get requests which the route no longer matches. It may be costly, or nil.
	Fallbacks func() []string `json:"-"`
}

// Effect compares the requests of a route before and after a change.
type Effect struct {
	Change
	Age time.Duration `json:"age"`

	Before  Tally `json:"before,omitzero"`
	After   Tally `json:"after,omitzero"`
	Current Tally `json:"current,omitzero"` // the end of After: at most a minute, and nothing before a later change
	Prompt  Tally `json:"prompt,omitzero"`  // After, but only of the kinds that began with the change
	Onset   Tally `json:"onset,omitzero"`   // the start of After, without the slot of the change

	// The requests of the route, and the rejected requests without a route, in the time of Current. A scanner's
	// requests would look like a loss when it leaves, so Routed has no rejected requests.
	Routed   Volume `json:"routed,omitzero"`
	Unrouted Volume `json:"unrouted,omitzero"`

	// MovedTo is the route, such as a catch-all, that rejects the requests which this route has lost. If it is set,
	// Unrouted counts the rejected requests of that route.
	MovedTo string `json:"moved_to,omitempty"`

	// The variance of Routed.Expected - Routed.Got if nothing has changed. Both numbers vary by chance.
	LossVariance float64 `json:"loss_variance,omitzero"`

	// What Routed.Got and Unrouted.Got would be at the rates of the first 20 seconds after the change.
	EarlyRouted   float64 `json:"early_routed,omitzero"`
	EarlyUnrouted float64 `json:"early_unrouted,omitzero"`

	// The node fills in these fields from its records, if it has an example.
	Cause       string `json:"cause,omitempty"`
	Path        string `json:"path,omitempty"`
	RemovesKeys bool   `json:"removes_keys,omitempty"` // the requests are rejected because the change has removed their keys
	KeepsMatch  bool   `json:"keeps_match,omitempty"`  // the route matches the same requests as before
	Denied      bool   `json:"denied,omitempty"`       // the access rules reject the requests before a route is chosen

	Blocked Blocked `json:"blocked,omitzero"` // zero unless the change edits a deny list
}

// Blocked describes samples of the requests since a change of a deny list.
type Blocked struct {
	Requests int `json:"requests"` // the size of the sample of denied requests
	Clients  int `json:"clients"`  // the client addresses in that sample
	Admitted int `json:"admitted"` // the client addresses in a sample of the other requests
}

// isMinority reports whether some clients are denied, but not most of them. share is the denied share of the requests.
// It decides if few addresses repeat in the sample, because there are then more clients than a sample can count.
func (b Blocked) isMinority(share float64) bool {
	if b.Clients > MinRequests && 2*b.Clients > b.Requests {
		return share <= 0.5
	}
	return b.Clients > 0 && b.Clients <= b.Admitted
}

// Volume is a number of requests, with the number that the time before a change predicts.
type Volume struct {
	Got      float64 `json:"got"`
	Expected float64 `json:"expected"`
}

func (v *Volume) add(o Volume) {
	v.Got += o.Got
	v.Expected += o.Expected
}

func (v Volume) surplus() float64 { return v.Got - v.Expected }

func (e *Effect) merge(o *Effect) {
	if o.Unrouted.surplus() > e.Unrouted.surplus() {
		e.MovedTo = o.MovedTo
	}
	e.Blocked.Requests += o.Blocked.Requests
	e.Blocked.Clients += o.Blocked.Clients
	e.Blocked.Admitted += o.Blocked.Admitted
	e.Age = max(e.Age, o.Age)
	e.Before.Add(o.Before)
	e.After.Add(o.After)
	e.Current.Add(o.Current)
	e.Prompt.Add(o.Prompt)
	e.Onset.Add(o.Onset)
	e.Routed.add(o.Routed)
	e.Unrouted.add(o.Unrouted)
	e.LossVariance += o.LossVariance
	e.EarlyRouted += o.EarlyRouted
	e.EarlyUnrouted += o.EarlyUnrouted
	e.KeepsMatch = e.KeepsMatch || o.KeepsMatch
	e.Denied = e.Denied || o.Denied
	e.Cause = cmp.Or(e.Cause, o.Cause)
	e.Path = cmp.Or(e.Path, o.Path)
	e.RemovesKeys = e.RemovesKeys || o.RemovesKeys
}

// effects measures the changes of a route. The slot of a change also has requests from before the change. It counts
// as after the change all the same, so that a mistake shows within a second.
func (t *Tracker) effects(now time.Time, line *timeline, others timelines, changes []Change) (all []Effect) {
	for i, c := range changes {
		at := t.slotAt(c.Since)
		past := max(at-period, t.slot-kept)
		if i+1 < len(changes) { // what an earlier change has mended says nothing about this change
			past = max(past, min(t.slotAt(changes[i+1].Since)+1, at-moment))
		}
		past = min(max(past, line.first), at)
		current := max(at, t.slot-minute)
		if i > 0 {
			current = max(current, t.slotAt(changes[0].Since)+1)
		}
		e := Effect{
			Change:  c,
			Age:     now.Sub(c.Since),
			Before:  line.between(past, at),
			After:   line.since(at),
			Current: line.since(current),
			Onset:   line.between(at+1, at+1+onset),
		}
		for _, kind := range [...]Kind{Failed, Rejected, Slow} {
			share := e.Current.Share(kind)
			hasMended := func(later Change) bool { return !line.showsAfter(t.slotAt(later.Since), kind, share) }
			if line.beganAt(at, kind, share) && !slices.ContainsFunc(changes[:i], hasMended) {
				e.Prompt[kind] = e.After[kind]
			}
		}
		if at > past && current <= t.slot {
			slots := t.slotsSince(now, current)
			scale := slots / float64(at-past)
			rate, measuredFor := line.rateBefore(past, at)
			e.Routed = Volume{e.Current.accepted(), slots * rate}
			e.LossVariance = e.Routed.Expected + e.Routed.Got*slots/measuredFor
			hasLost := e.Routed.Got < (1-2*MinShare)*e.Routed.Expected
			if hasLost && c.Fallbacks != nil {
				e.MovedTo = others.mostRejecting(c.Fallbacks(), at, t.slot)
			}
			unrouted := others.of(e.MovedTo)
			early := min(float64(moment), t.slotsSince(now, at))
			e.EarlyRouted = line.between(at, at+moment).accepted() * slots / early
			e.EarlyUnrouted = float64(unrouted.between(at, at+moment)[Rejected]) * slots / early
			e.Unrouted = Volume{
				float64(unrouted.since(current)[Rejected]),
				scale * float64(unrouted.between(past, at)[Rejected]),
			}
		}
		all = append(all, e)
	}
	return all
}

// rateBefore returns the accepted requests per slot between two slots, and the number of slots that it has measured.
// It measures only the end of that time if the rate was lower then, because a peak may have just ended.
func (l *timeline) rateBefore(from, to int) (rate, slots float64) {
	rateSince := func(slot int) float64 { return l.between(slot, to).accepted() / float64(to-slot) }
	if lately := max(from, to-moment); rateSince(lately) < rateSince(from) {
		from = lately
	}
	return rateSince(from), float64(to - from)
}

// slotsSince returns the time from the start of a slot until now, in slots. At least one slot must have ended.
func (t *Tracker) slotsSince(now time.Time, slot int) float64 {
	filled := float64(now.Sub(t.ends[len(t.ends)-1])) / float64(SlotLength)
	return float64(t.slot-slot) + min(max(filled, 0.01), 1)
}

// beganAt reports whether the requests of a kind, which now have this share, began in a slot. They did not if they were
// common just before that slot, or if the route worked for a while after it.
func (l *timeline) beganAt(slot int, kind Kind, share float64) bool {
	const enough = 10 // requests that show how the route was doing
	var before Tally
	for i := l.indexOf(slot) - 1; i >= 0 && before[All] < enough; i-- {
		before.Add(l.steps[i].tally())
	}
	wasCommon := before[kind] > 1 && before.Share(kind) >= share/2
	return !wasCommon && l.showsAfter(slot, kind, share)
}

// showsAfter reports whether the requests of a kind, which now have this share, were common right after a slot.
func (l *timeline) showsAfter(slot int, kind Kind, share float64) bool {
	shows := slot + 1 // the first slot that must show the effect
	if kind == Slow {
		shows += int(l.slowWait / SlotLength) // a request is counted when it ends
	}
	after := l.steps[l.indexOf(shows):]
	calm := calmSteps(after, kind, share/3)
	if calm == len(after) {
		return calm == 0 && kind != Slow
	}
	missing := float64(sumOfSteps(after[:calm])[All]) * sumOfSteps(after[calm:]).Share(kind)
	return missing < MinRequests && int(after[calm].slot)-shows <= minute
}

// calmSteps returns the number of steps before the requests of a kind rose above a share. A stray request of that kind
// does not end the calm, although it can be the only request of its step.
func calmSteps(steps []step, kind Kind, share float64) (calm int) {
	var shortfall, largest float64
	for i := range steps {
		t := steps[i].tally()
		shortfall += share*float64(t.base(kind)) - float64(t[kind])
		if shortfall > largest {
			largest = shortfall
			calm = i + 1
		}
	}
	return calm
}

// Harm is what a change has done to a route.
type Harm struct {
	*Effect
	Kind     Kind
	Unrouted bool    // the route's requests now reach no route, or MovedTo; Kind is then Rejected
	Requests uint64  // how many requests were harmed
	Share    float64 // their current share of the route's requests
}

// IsIntended reports whether the harm is the purpose of the change.
func (h Harm) IsIntended() bool {
	switch {
	case h.BlocksFewClients():
		return true
	case h.Unrouted:
		return h.Deletes
	}
	return h.Kind == Rejected && (h.OnlyTenants || h.RemovesKeys)
}

// RejectionRate returns the harmed requests per second, for a harm of the kind Rejected.
func (h Harm) RejectionRate() float64 {
	measured := max(h.Age, SlotLength)
	if h.Unrouted { // these requests are counted only for the time of Current
		measured = min(measured, time.Minute)
	}
	return float64(h.Requests) / measured.Seconds()
}

// BlocksFewClients reports whether the harm is that a deny list rejects a minority of the clients.
func (h Harm) BlocksFewClients() bool {
	isDenied := h.Kind == Rejected && (h.Denied || !h.Unrouted)
	return isDenied && h.Blocked.isMinority(h.Share)
}

// FailedLater reports whether some routes, taken together, still worked just after the change that is blamed for their
// server errors. A quiet route has too few requests at each node to show that by itself.
func FailedLater(harms []Harm) bool {
	var failed Volume
	for _, h := range harms {
		failed.add(Volume{Got: float64(h.Onset[Failed]), Expected: float64(h.Onset[All]) * h.Share})
	}
	return failed.Expected >= 2*MinRequests && failed.Got < failed.Expected/3
}

// Harm returns the newest change with which the route's current trouble began, if there is such a change.
func (r *Route) Harm() (Harm, bool) {
	_, isSlow := r.Slowed()
	for i := range r.Changes {
		e := &r.Changes[i]
		for _, kind := range [...]Kind{Failed, Rejected, Slow} {
			if e.hasCaused(kind) && (kind != Slow || isSlow) {
				return Harm{Effect: e, Kind: kind, Requests: e.After[kind], Share: e.Current.Share(kind)}, true
			}
		}
		if moved := e.moved(); moved > 0 {
			return Harm{
				Effect:   e,
				Kind:     Rejected,
				Unrouted: true,
				Requests: uint64(moved),
				Share:    min(1, moved/e.Routed.Expected),
			}, true
		}
	}
	return Harm{}, false
}

func (e *Effect) hasCaused(kind Kind) bool {
	if e.OnlyTenants && kind != Rejected {
		return false
	}
	if 2*e.Prompt[kind] < e.After[kind] || !e.Current.exceeds(e.Before, kind) {
		return false
	}
	if kind == Failed && e.Before[Failed] == 0 { // server errors need no comparison, so a new route can be blamed too
		return e.After.IsFailing()
	}
	return e.After.hasRisen(e.Before, kind, likely)
}

// moved returns the number of requests that have moved from the route to no route. It is zero unless the route has
// clearly lost requests, and about as many more requests match no route. A scanner causes only the latter.
func (e *Effect) moved() float64 {
	const sigmas = 3.5
	lost := e.Routed.Expected - e.Routed.Got
	gained := e.Unrouted.surplus()
	hasLost := lost >= max(sigmas*math.Sqrt(e.LossVariance), 2*MinShare*e.Routed.Expected)
	hasGained := gained >= max(sigmas*math.Sqrt(e.Unrouted.Expected), lost/3, MinRequests)
	leftAtOnce := e.Routed.Expected-e.EarlyRouted >= lost/2
	arrivedAtOnce := e.EarlyUnrouted-e.Unrouted.Expected >= gained/3
	isPrompt := leftAtOnce && (arrivedAtOnce || e.EarlyRouted == 0) // the clients may have paused
	hasMoved := hasLost && hasGained && isPrompt
	if e.OnlyTenants || e.KeepsMatch || !hasMoved {
		return 0
	}
	return min(gained, lost)
}
