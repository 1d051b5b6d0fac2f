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

	// routed is true for the types of accepted events. It is false for a type that was never accepted, once an event of
	// that type has become a dead letter because the gateway rejected it.
	routed map[string]bool
	// routedTypeFailed is the latest failure of an event of an accepted type.
	routedTypeFailed uint64
}

// maxTypes bounds the memory for event types.
const maxTypes = 1000

// Attempts is the history of one event.
type Attempts struct {
	Type     string // the event's type attribute
	Keyed    bool   // later events with its key wait for it
	Prompt   bool   // its first attempt began right after the service accepted another event
	Failures int    // all failed attempts
	Counted  int    // the failed attempts that are blamed on the event

	first, started, failed uint64 // times on the History's clock
	overtaken              bool   // another event was accepted between the last failure and the current attempt
	streak                 int    // how many failed attempts in a row were overtaken
	bad                    bool   // the event has kept failing while the service kept accepting other events
	excused                bool   // an attempt has failed for another reason than a rejection by the gateway
	unclear                bool   // the last attempt has failed, either because of the event or because of an outage
}

// Suspect reports whether the event has failed, and only further events can show whether it is bad.
func (a *Attempts) Suspect() bool { return a.unclear && !a.bad }

// Start records that an attempt begins.
func (h *History) Start(a *Attempts) {
	h.clock++
	a.overtaken = h.Overtaken(a)
	a.started = h.clock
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
	a.Failures++
	a.failed = h.clock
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
	case v == Unrouted && (a.overtaken || h.lacksRoute(a)):
		h.learn(a.Type, h.routed[a.Type])
		return true
	// A bad event with a key can't wait for an outage to end: all keys may be held up, which looks the same.
	case a.overtaken, h.failsAlone(a), a.bad && (a.Keyed || !h.Outage()):
		a.Counted = max(a.Counted+1, 2) // the first failure could not be judged when it happened
	}
	return a.Counted >= limit
}

func (h *History) accept(a *Attempts) {
	h.accepted = max(h.accepted, a.started)
	h.firstFailed = nil
	h.severalFailed = false
	h.learn(a.Type, true)
}

// learn records whether the events of a type have a route.
func (h *History) learn(eventType string, routed bool) {
	if h.routed == nil {
		h.routed = map[string]bool{}
	}
	if _, known := h.routed[eventType]; known || len(h.routed) < maxTypes {
		h.routed[eventType] = routed
	}
}

func (h *History) fail(a *Attempts, v Verdict) {
	a.streak++
	if !a.overtaken || v == Pause {
		a.streak = 0
	}
	a.bad = a.bad || a.streak >= 2
	a.excused = a.excused || v != Unrouted
	if h.routed[a.Type] {
		h.routedTypeFailed = a.failed
	}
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
	noOtherFailed := !h.severalFailed && (h.firstFailed == nil || h.firstFailed == a)
	return h.accepted > a.first && noOtherFailed
}

// lacksRoute reports whether the type of a has no route while other types have one. Without this rule, events of that type
// would soon hold up every key, and no event could overtake them. That a type is new proves nothing, because its first
// event may arrive during an outage. The gateway must have rejected it right after it passed on another event.
func (h *History) lacksRoute(a *Attempts) bool {
	if h.routedTypeFailed > h.accepted { // a slow response to an earlier request does not show that the routes are back
		return false
	}
	if routed, known := h.routed[a.Type]; known {
		return !routed
	}
	return a.Keyed &&
		a.Prompt &&
		!a.excused &&
		len(h.routed) < maxTypes
}
