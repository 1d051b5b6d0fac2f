package quota_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestDeniedRequestOfALongQuotaIsToldWhenToRetry(t *testing.T) {
	for name, deaf := range map[string]bool{"by its home": false, "without its home": true} {
		t.Run(name, func(t *testing.T) {
			l := rate("day", 6./86400, 1)
			m := newMesh(t, 3, l)
			a := ask(l, "acme")
			user := m.notHome(a)
			if d := m.decided(user, a); d.Verdict != quota.Allow {
				t.Fatalf("the first of a day: %+v", d)
			}
			m.run(time.Second)
			m.cut = func(int, int) bool { return deaf }
			if d := m.decided(user, a); d.Verdict != quota.Deny || d.RetryAfter < 3*time.Hour+50*time.Minute || d.RetryAfter > 4*time.Hour+10*time.Minute {
				t.Errorf("the second: %+v, want some four hours", d)
			}
		})
	}
}

// decided sends a request and returns the outcome, after waiting if necessary.
func (m *mesh) decided(node int, a quota.Cost) quota.Decision {
	d := m.take(node, a)
	for end := m.now + time.Second; d.Verdict == quota.Wait && m.now < end; {
		m.step()
		if answer, ok := m.answer(node, d.Ticket); ok {
			return answer
		}
	}
	return d
}

func TestClientsBelowTheirLimitPassWhileTheHomeIsSlow(t *testing.T) {
	l := rate("l", 100.0/60, 100.0/60)
	m := newMesh(t, 3, l)
	m.delay = func(*rand.Rand) time.Duration { return time.Second }
	for i := range 20 {
		a := ask(l, fmt.Sprint("client ", i))
		if got := m.decided(m.notHome(a), a); got.Verdict != quota.Allow {
			t.Errorf("client %d: %+v", i, got)
		}
	}
}

// The table of a node can be full of keys that are in use.
func TestClientsMayWaitWithoutAKeyOfTheirOwn(t *testing.T) {
	l := rate("l", 100.0/60, 1000)
	e := quota.New(0, quota.Config{Self: 1, Shards: 1, MaxKeys: 1})
	e.Configure(0, []*quota.Limit{l})
	waiting := map[quota.Ticket]bool{}
	for i := range 3 {
		if d := e.Take(ms, []quota.Cost{ask(l, fmt.Sprint("client ", i))}); d.Verdict == quota.Wait {
			waiting[d.Ticket] = true
		}
	}
	if len(waiting) == 0 {
		t.Fatal("no request waits")
	}
	var out quota.Output
	for now := ms; now < time.Second; now += ms {
		e.Poll(now, &out)
		for _, r := range out.Resolved {
			delete(waiting, r.Ticket)
			if r.Decision.Verdict != quota.Allow {
				t.Errorf("%+v after %v", r.Decision, now)
			}
		}
	}
	if len(waiting) > 0 {
		t.Errorf("%d requests got no answer", len(waiting))
	}
}

func TestAPauseOfTheNodeDoesNotShortenTheWaitInAQueue(t *testing.T) {
	l := queue(1)
	m := newMesh(t, 1, l)
	a := ask(l, "acme")
	m.decided(0, a)
	second := m.take(0, a)
	m.run(10 * time.Second)
	m.engines[0].ExcusePause(m.now, m.now+time.Minute)
	m.now += time.Minute
	m.run(19 * time.Second)
	if d, ok := m.answer(0, second.Ticket); ok {
		t.Fatalf("after 29 of 30 s: got %+v, want the request to wait", d)
	}
	m.run(2 * time.Second)
	if d, ok := m.answer(0, second.Ticket); !ok || d.Verdict != quota.Deny {
		t.Errorf("after 31 of 30 s: got %+v, want a refusal", d)
	}
}

func TestARequestThatHasWaitedDescribesTheLimitWithTheLeastLeft(t *testing.T) {
	minute, hour := rate("minute", 5.0/60, 5), rate("hour", 15.0/3600, 15)
	m := newMesh(t, 2, minute, hour)
	for _, subject := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		ticket := m.take(0, ask(minute, subject), ask(hour, subject)).Ticket
		m.run(100 * ms)
		if d, _ := m.answer(0, ticket); d.Limit != minute || d.Remaining != 4 {
			t.Errorf("client %s: got %+v, want 4 requests of the limit per minute", subject, d)
		}
	}
}
