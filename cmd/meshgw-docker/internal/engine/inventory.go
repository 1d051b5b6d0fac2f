package engine

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// keepRemoved is how long a removed container keeps its route, so that clients get 503 instead of another route
	// while the container is replaced.
	keepRemoved = time.Minute

	untilConnected = math.MaxUint64
)

// Inventory combines listings with events. A listing alone is not enough: it shows a container as running and healthy
// until the container has ended, and it can be outdated when it arrives. The zero value is empty. It is not safe for
// concurrent use.
type Inventory struct {
	listed  map[string]Listed
	removed map[string]time.Time // when listings began to lack a container that is still in listed
	signals map[string]*signals  // by container ID

	// holds has what must not be used until a listing arrives that began after the event with this number.
	holds  map[hold]uint64
	events uint64
}

// signals records the signals that were sent to a container since it started.
type signals struct {
	sent      map[int]time.Time // when each signal number was last sent, by the engine's clock
	isInDoubt bool              // events may have been lost since then, so the container may have started again
}

// hold names a container's address on one network, or the whole container if network is empty.
type hold struct{ container, network string }

func (v *Inventory) prepare() {
	if v.listed == nil {
		v.listed = map[string]Listed{}
		v.removed = map[string]time.Time{}
		v.signals = map[string]*signals{}
		v.holds = map[hold]uint64{}
	}
}

// Matters reports whether an event can change the containers. The events of health checks and `docker exec` cannot.
func (e *Event) Matters() bool {
	action, _, _ := strings.Cut(e.Action, ":")
	if e.Type == "network" {
		return action == "connect" || action == "disconnect"
	}
	actions := []string{"create", "start", "health_status", "kill", "die", "pause", "unpause", "rename", "destroy"}
	return e.Type == "container" && slices.Contains(actions, action)
}

// Note takes an event into account. The caller has to list the containers afterwards.
func (v *Inventory) Note(now time.Time, e Event) {
	v.prepare()
	v.events++
	id := e.Actor.ID
	link := hold{e.Actor.Attributes["container"], e.Actor.Attributes["name"]}
	switch e.Action {
	case "disconnect": // the address is free now, although the list can show it until the container has ended
		v.holds[link] = untilConnected
	case "connect":
		if v.holds[link] != 0 {
			v.holds[link] = v.events
		}
	case "kill":
		if v.signals[id] == nil {
			v.signals[id] = &signals{sent: map[int]time.Time{}}
		}
		signal, _ := strconv.Atoi(e.Actor.Attributes["signal"])
		v.signals[id].sent[signal] = time.Unix(0, cmp.Or(e.TimeNano, now.UnixNano()))
	case "start":
		// A listing can show a new container before its event arrives, and that container must stay in service.
		if v.signals[id] != nil {
			delete(v.signals, id)
			v.holds[hold{container: id}] = v.events
		}
	case "destroy":
		delete(v.signals, id)
		v.holds[hold{container: id}] = v.events
	case "die", "pause":
		v.holds[hold{container: id}] = v.events
	}
}

// NoteGap records that events may have been lost, so that the next listing decides about the networks.
func (v *Inventory) NoteGap() {
	v.events++
	for h := range v.holds {
		v.holds[h] = v.events
	}
	for _, s := range v.signals {
		s.isInDoubt = true
	}
}

// InDoubt returns the IDs of the stopping containers whose next start may have been missed. The next listing has to
// inspect them again.
func (v *Inventory) InDoubt() (ids []string) {
	for id, s := range v.signals {
		if l := v.listed[id]; s.isInDoubt && l.IsRunning && v.isStopping(&l) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Mark returns the value to pass to Replace for a listing that begins now.
func (v *Inventory) Mark() uint64 { return v.events }

// Replace takes a listing into account.
func (v *Inventory) Replace(now time.Time, mark uint64, all []Listed) {
	v.prepare()
	present := map[string]bool{}
	for _, l := range all {
		present[l.ID] = true
		v.listed[l.ID] = l
		delete(v.removed, l.ID)
	}
	for id := range v.listed {
		switch since, isRemoved := v.removed[id]; {
		case present[id]:
		case !isRemoved:
			v.removed[id] = now
		case now.Sub(since) >= keepRemoved:
			delete(v.removed, id)
			delete(v.listed, id)
		}
	}
	isCurrent := mark == v.events // otherwise a missing container may just be newer than the listing
	maps.DeleteFunc(v.holds, func(h hold, event uint64) bool {
		return event <= mark || (isCurrent && !present[h.container])
	})
	maps.DeleteFunc(v.signals, func(id string, _ *signals) bool { return isCurrent && !present[id] })
}

// Containers returns all containers, ordered by ID.
func (v *Inventory) Containers() []Container {
	all := make([]Container, 0, len(v.listed))
	for _, id := range slices.Sorted(maps.Keys(v.listed)) {
		l := v.listed[id]
		_, l.IsRemoved = v.removed[id]
		l.IsRunning = l.IsRunning && !l.IsRemoved
		owner := v.networkOwner(l)
		l.IsOnHost = owner.IsOnHost
		l.Addresses = v.addresses(&owner)
		isCutOff := len(l.Addresses) == 0 && len(owner.Addresses) > 0
		l.IsReady = l.IsReady &&
			v.isUp(&l) &&
			v.isUp(&owner) &&
			!isCutOff &&
			!v.isStopping(&l)
		all = append(all, l.Container)
	}
	return all
}

// networkOwner returns the container whose addresses l uses. That is usually l itself.
func (v *Inventory) networkOwner(l Listed) Listed {
	if l.NetworkOf == "" {
		return l
	}
	if owner, ok := v.listed[l.NetworkOf]; ok {
		return owner
	}
	for id, other := range v.listed {
		if other.Name == l.NetworkOf && v.removed[id].IsZero() {
			return other
		}
	}
	return Listed{}
}

func (v *Inventory) isUp(l *Listed) bool {
	return l.IsRunning && v.removed[l.ID].IsZero() && v.holds[hold{container: l.ID}] == 0
}

func (v *Inventory) addresses(l *Listed) map[string]netip.Addr {
	addresses := maps.Clone(l.Addresses)
	maps.DeleteFunc(addresses, func(network string, _ netip.Addr) bool { return v.holds[hold{l.ID, network}] != 0 })
	return addresses
}

// isStopping reports whether a container has got a signal that stops it. Other signals, such as HUP, ask for a reload.
// A stop has no deadline, because the engine does not report the timeout of `docker stop -t`.
func (v *Inventory) isStopping(l *Listed) bool {
	s := v.signals[l.ID]
	wasSent := func(signal int) bool { return s.sent[signal].After(l.Started) }
	return s != nil && slices.ContainsFunc([]int{l.StopSignal, sigterm, sigkill}, wasSent)
}
