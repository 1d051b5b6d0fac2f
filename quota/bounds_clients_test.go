package quota_test

import (
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A keyUser is a client that uses one key of a limit.
type keyUser struct {
	*scenario
	kind limitKind
	key  quota.Key
	home int // before the event; only clientAt sets it
}

// startClients starts greedy and modest clients for every limit. The first node is the home of half of their keys.
func (s *scenario) startClients() {
	for _, k := range limitKinds {
		for _, home := range []int{0, 1} {
			switch {
			case k.slots > 0:
				s.clientAt(k, home).holdAllSlots()
			case k.isDaily():
				for _, begin := range []time.Duration{-6, -3, 0, 62, 80} { // around the event, the first minute and the healing
					c := s.clientAt(k, home)
					s.after(eventAt+begin*time.Second-s.now, func() { c.exceedRate(70*ms, 250) })
				}
			default:
				s.clientAt(k, home).exceedRate(min(time.Second, time.Duration(float64(time.Second)/k.rate/2)), -1)
			}
			switch c := s.clientAt(k, home); {
			case k.isOne():
			case k.slots > 0:
				for range k.slots * 4 / 5 {
					s.after(s.upTo(time.Second), c.useOneSlot)
				}
			case k.isDaily():
				s.after(eventAt-time.Second-s.now, c.spendAroundEvent)
			default:
				s.repeat(time.Duration(float64(time.Second)/k.rate/0.8), -1, func() { c.sendModestly(nil) })
			}
		}
		s.startNewcomers(k)
	}
}

// startNewcomers starts modest clients that each use a new key.
func (s *scenario) startNewcomers(k limitKind) {
	switch {
	case k.isOne():
		s.repeat(time.Second, -1, func() {
			c := s.newClient(k)
			c.sendModestly(func(p *process) { c.release(p) })
		})
	case k.isDaily():
		s.repeat(8*time.Second, -1, func() {
			c := s.newClient(k)
			s.repeat(50*ms, int(0.8*k.burst)/int(k.cost()), func() { c.sendModestly(nil) })
		})
	}
}

func (s *scenario) newClient(k limitKind) *keyUser {
	l := s.limits[slices.Index(limitKinds, k)]
	return &keyUser{scenario: s, kind: k, key: ask(l, strconv.FormatUint(s.rng.Uint64(), 10)).Key}
}

func (s *scenario) clientAt(k limitKind, home int) *keyUser {
	finder := &mesh{tb: s.t, engines: make([]*quota.Engine, len(s.nodes)), limits: s.limits}
	for {
		if c := s.newClient(k); finder.home(c.ask()) == home {
			c.home = home
			return c
		}
	}
}

// repeat calls do at about the given gap, at most the given number of times. A negative number means no limit.
func (s *scenario) repeat(gap time.Duration, times int, do func()) {
	if times == 0 || s.now >= s.end {
		return
	}
	s.after(s.upTo(gap), do)
	s.after(gap, func() { s.repeat(gap, times-1, do) })
}

func (c *keyUser) ask() quota.Cost {
	a := quota.Cost{Limit: c.limits[slices.Index(limitKinds, c.kind)], Key: c.key}
	if c.kind.reservation > 0 {
		a.Amount = c.kind.reservation
		a.Charge = quota.ChargeReservation
	}
	return a
}

func (c *keyUser) release(p *process) {
	if p.engine.Release([]quota.Cost{c.ask()}) {
		c.wake(p, c.now)
	}
}

// sendModestly sends a request that is within the limit. admitted may be nil.
func (c *keyUser) sendModestly(admitted func(*process)) {
	p, began := c.anyNode(), c.now
	c.take(p, c.ask(), func(allowed bool) {
		if !allowed {
			c.judgeRejection(c.kind, p, began)
		} else if admitted != nil {
			admitted(p)
		}
	})
}

// useOneSlot sends one request after the other.
func (c *keyUser) useOneSlot() {
	if c.now >= c.end {
		return
	}
	p, began := c.anyNode(), c.now
	c.take(p, c.ask(), func(allowed bool) {
		if !allowed {
			c.judgeRejection(c.kind, p, began)
			c.after(time.Second, c.useOneSlot)
			return
		}
		c.after(c.upTo(3*time.Second), func() {
			c.at(p, 0, func() { c.release(p) })
			c.after(c.upTo(100*ms), c.useOneSlot)
		})
	})
}

// holdAllSlots keeps asking for slots, and holds each for many seconds.
func (c *keyUser) holdAllSlots() {
	var holders []*process
	c.repeat(200*ms, -1, func() {
		p := c.anyNode()
		c.take(p, c.ask(), func(allowed bool) {
			if !allowed {
				return
			}
			holders = append(holders, p)
			inUse := 0
			for _, h := range holders {
				if h.isRunning && c.shareSlots(h, p) {
					inUse++
				}
			}
			if most := c.mostFor(c.kind, c.now, c.now); float64(inUse) > most {
				c.errorf(c.kind, "%d slots are in use %v after the event began, want at most %.0f", inUse, c.now-eventAt, most)
			}
			c.at(p, c.upTo(30*time.Second), func() {
				i := slices.Index(holders, p)
				holders = slices.Delete(holders, i, i+1)
				c.release(p)
			})
		})
	})
}

type admission struct {
	at    time.Duration
	sides [2]bool
}

// exceedRate sends more requests than the limit allows.
func (c *keyUser) exceedRate(gap time.Duration, requests int) {
	var admitted []admission
	c.repeat(gap, requests, func() {
		p := c.anyNode()
		c.take(p, c.ask(), func(allowed bool) {
			if allowed {
				admitted = append(admitted, admission{c.now, c.sidesOf(p)})
			}
		})
	})
	c.verdicts = append(c.verdicts, func() {
		for _, length := range []time.Duration{10 * time.Second, 30 * time.Second} {
			c.judgePeriods(admitted, length)
		}
	})
}

// judgePeriods judges all periods of a length that end with an admitted request.
func (c *keyUser) judgePeriods(admitted []admission, length time.Duration) {
	var bySide [2]int
	count := func(a admission, n int) {
		for side, counts := range a.sides {
			if counts {
				bySide[side] += n
			}
		}
	}
	first, unreported := 0, c.unreported(admitted)
	for last, a := range admitted {
		count(a, 1)
		for ; admitted[first].at <= a.at-length; first++ {
			count(admitted[first], -1)
		}
		requests := last - first + 1
		if c.independent.overlaps(a.at-length, a.at) {
			requests = max(bySide[0], bySide[1])
		}
		got := int64(requests) * c.kind.cost()
		if most := c.mostFor(c.kind, a.at-length, a.at) + unreported; float64(got) > most {
			c.errorf(c.kind, "a greedy client got %d in the %v up to %v after the event began, want at most %.0f", got, length, a.at-eventAt, most)
		}
	}
}

// unreported returns how much of a daily quota the home gave out after a partition had begun, and before gossip
// noticed it. The other side can't know of that.
func (c *keyUser) unreported(admitted []admission) (amount float64) {
	homeSide := [2]bool{c.home >= c.cutOff, c.home < c.cutOff}
	for _, a := range admitted {
		if c.kind.isDaily() && a.sides == homeSide && a.at < eventAt+earliestFailure {
			amount += float64(c.kind.cost())
		}
	}
	return amount
}

// spendAroundEvent uses a part of a daily quota while the event begins. With a cost, the responses cost much more or much
// less than their reservations. At the end, the rest of the quota must be left, less the margin.
func (c *keyUser) spendAroundEvent() {
	var used int64
	sent := 0
	c.repeat(100*ms, 24, func() {
		p, cost := c.anyNode(), c.kind.cost()
		sent++
		if c.kind.reservation > 0 {
			cost = 10
			if sent == 5 {
				p, cost = c.nodes[1], 40*c.kind.reservation
			}
		}
		c.take(p, c.ask(), func(allowed bool) {
			if allowed {
				used += cost
				c.at(p, time.Second, func() { c.settle(p, cost) })
			}
		})
	})
	c.verdicts = append(c.verdicts, func() {
		if c.nodes[0].isRunning && c.nodes[0].incarnation == 1 && len(c.faults) < 2 { // a crash or a partition can lose refunds
			c.judgeRest(used)
		}
	})
}

func (c *keyUser) settle(p *process, cost int64) {
	a := c.ask()
	if c.kind.reservation > 0 {
		a.Amount = cost - c.kind.reservation
		a.Charge = quota.ChargeCallAlways
		c.take(p, a, func(bool) {})
	}
}

func (c *keyUser) judgeRest(used int64) {
	for isLeft := true; isLeft; {
		c.take(c.nodes[0], c.ask(), func(allowed bool) {
			if allowed {
				used += c.kind.cost()
			}
			isLeft = allowed
		})
		c.run(max(100*ms, 3*c.far)) // the answer arrives within this time
	}
	if least := c.kind.burst - c.margin(c.kind); float64(used) < least {
		c.errorf(c.kind, "a client got only %d of its quota, want at least %.0f", used, least)
	}
}
