package answer

// History tells an event that fails from a service that is down. Both look the same in a single response, such as a 502,
// so a failure is blamed on an event only if the service accepts other events meanwhile.
//
// The zero value is ready for use. It is not safe for concurrent use.
type History struct {
	clock    uint64 // counts the starts and failures of attempts, which puts them in order
	accepted uint64 // the latest start of an attempt that was accepted

	// The events that have failed since the service last accepted an event, apart from those that are known to be bad.
	firstFailed   *Attempts
	severalFailed bool

	types           map[string]bool // of accepted events
	knownTypeFailed bool            // an event of such a type has failed since the service last accepted an event
}

// maxTypes bounds the memory for event types.
const maxTypes = 1000

// Attempts is the history of one event.
type Attempts struct {
	Type     string // the event's type attribute
	Keyed    bool   // later events with its key wait for it
	Failures int    // all failed attempts
	Counted  int    // the failed attempts that are blamed on the event

	first, started, failed uint64 // times on the History's clock
	overtaken              bool   // another event was accepted between the last failure and the current attempt
	streak                 int    // how many failed attempts in a row were overtaken
	bad                    bool   // the event has kept failing while the service kept accepting other events
	unclear                bool   // the last attempt has failed, either because of the event or because of an outage
}

// Suspect reports whether the event has failed, and only further events can show whether it is bad.
func (a *Attempts) Suspect() bool { return a.unclear && !a.bad }

// Start records that an attempt begins.
func (h *History) Start(a *Attempts) {
	h.clock++
	a.started, a.overtaken = h.clock, h.Overtaken(a)
	if a.first == 0 {
		a.first = h.clock
	}
}

// Overtaken reports whether the service has accepted an event that was posted after the last failure of a.
func (h *History) Overtaken(a *Attempts) bool { return a.Failures > 0 && h.accepted > a.failed }

// Outage reports whether several events have failed, and the service has accepted no event since.
func (h *History) Outage() bool { return h.severalFailed }

// End records the verdict on the current attempt. It reports whether the event is now a dead letter, which it is at the
// latest when limit attempts were counted.
func (h *History) End(a *Attempts, v Verdict, limit int) (dead bool) {
	a.unclear = v == Unclear || v == Unrouted
	if v == Taken {
		h.accept(a)
		return false
	}
	h.clock++
	a.Failures, a.failed = a.Failures+1, h.clock
	if v == Refused {
		return true
	}
	if v == Failed {
		a.Counted++
		return a.Counted >= limit
	}
	h.fail(a, v)
	switch {
	case v == Pause, a.Failures == 1:
		return false
	case v == Unrouted && (a.overtaken || h.newType(a)):
		return true
	// A bad event with a key can't wait for an outage to end: all keys may be held up, which looks the same.
	case a.overtaken, h.failsAlone(a), a.bad && (a.Keyed || !h.Outage()):
		a.Counted = max(a.Counted+1, 2) // the first failure could not be judged when it happened
	}
	return a.Counted >= limit
}

func (h *History) accept(a *Attempts) {
	h.accepted = max(h.accepted, a.started)
	h.firstFailed, h.severalFailed, h.knownTypeFailed = nil, false, false
	if h.types == nil {
		h.types = map[string]bool{}
	}
	if len(h.types) < maxTypes {
		h.types[a.Type] = true
	}
}

func (h *History) fail(a *Attempts, v Verdict) {
	if a.streak++; !a.overtaken || v == Pause {
		a.streak = 0
	}
	a.bad = a.bad || a.streak >= 2
	h.knownTypeFailed = h.knownTypeFailed || h.types[a.Type]
	switch {
	case a.bad:
	case h.firstFailed == nil:
		h.firstFailed = a
	case h.firstFailed != a:
		h.severalFailed = true
	}
}

// failsAlone reports whether the service has accepted a later event, and nothing but a suggests an outage. It lets a bad
// event become a dead letter when the topic falls quiet after it.
func (h *History) failsAlone(a *Attempts) bool {
	return h.accepted > a.first && !h.severalFailed && (h.firstFailed == nil || h.firstFailed == a)
}

// newType reports whether only events of other types have had a route, and still have. Without this rule, an event
// without a route would wait forever if all later events have its key, because no event could overtake it.
func (h *History) newType(a *Attempts) bool {
	return len(h.types) > 0 && len(h.types) < maxTypes && !h.types[a.Type] && !h.knownTypeFailed
}
