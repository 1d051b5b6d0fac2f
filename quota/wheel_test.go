package quota_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/quota"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// Each item comes once, in the first call at or after its time, less a step.
func TestItemsComeWhenTheyAreDue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var w quota.Wheel[time.Duration]
		now, waiting := time.Duration(0), 0
		for range rapid.IntRange(1, 50).Draw(t, "calls") {
			for range rapid.IntRange(0, 5).Draw(t, "items") {
				at := now + quota.WheelStep + time.Duration(rapid.Int64Range(0, int64(time.Second)).Draw(t, "after"))
				w.Add(at, at)
				waiting++
			}
			next := w.Next(time.Hour)
			now += time.Duration(rapid.Int64Range(0, int64(300*time.Millisecond)).Draw(t, "pause"))
			due := w.Advance(now, nil)
			waiting -= len(due)
			for _, at := range due {
				if at >= now+quota.WheelStep || at < next {
					t.Fatalf("an item of %v came at %v; the next one was announced for %v", at, now, next)
				}
			}
			if (len(due) > 0) != (next <= now) {
				t.Fatalf("%d items at %v, announced for %v", len(due), now, next)
			}
		}
		now += 2 * time.Second
		if due := w.Advance(now, nil); len(due) != waiting || w.Next(time.Hour) != time.Hour {
			t.Errorf("%d items came in the end, want %d", len(due), waiting)
		}
	})
}
