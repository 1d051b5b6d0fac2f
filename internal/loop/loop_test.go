package loop_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

func TestWorkEndsWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		done := 0
		loop.Every(ctx, time.Second, func(time.Time) {
			done++
			if done == 3 {
				cancel()
			}
		})
		began := time.Now()
		loop.Pause(ctx, time.Hour)
		if done != 3 || time.Since(began) != 0 {
			t.Errorf("done %d times, then a pause of %v", done, time.Since(began))
		}
	})
}

func TestSeveralSignalsWakeOnce(t *testing.T) {
	t.Parallel()
	c := make(chan struct{}, 1)
	loop.Wake(c)
	loop.Wake(c)
	<-c
	if len(c) != 0 {
		t.Error("there is another signal")
	}
}
