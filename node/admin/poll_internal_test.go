package admin

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPollGetsOnlyNewEventsAndNeverThoseOfAnEarlierVisit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var loads atomic.Int64
		l := newBroadcaster([]topic{
			{name: "changing", interval: time.Second, load: func(context.Context) any { return loads.Add(1) }},
			{name: "constant", interval: time.Second, load: func(context.Context) any { return 0 }},
		})
		go l.run(t.Context())
		poll := func(after int64, want int) {
			t.Helper()
			events, ok := l.eventsAfter(after)
			if !ok || strings.Count(string(events), "event: ") != want {
				t.Errorf("got %q, want %d events", events, want)
			}
			synctest.Wait()
		}
		poll(0, 0)
		poll(0, 2)
		l.mu.Lock()
		seen := l.version
		l.mu.Unlock()
		time.Sleep(1500 * time.Millisecond)
		poll(seen, 1)

		time.Sleep(2 * pollPause)
		before := loads.Load()
		time.Sleep(time.Minute)
		if after := loads.Load(); after != before {
			t.Errorf("the topic was loaded %d times without a page", after-before)
		}
		poll(0, 0)
		time.Sleep(2 * pollPause)
	})
}
