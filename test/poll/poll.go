// Package poll waits in a test until a condition holds. It also works in the virtual time of testing/synctest.
package poll

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// Patience is how long a test waits for something that normally takes milliseconds. It is this long because a
// process on a busy machine can go without CPU time for seconds.
const Patience = 30 * time.Second

// The pause between two checks is a tenth of the time waited so far. Quick tests stay quick, and long waits spare the CPU.
const (
	minPause = time.Millisecond
	maxPause = 20 * time.Millisecond
)

var errFalse = errors.New("it is still false")

// Until waits until ok returns true, and fails the test after Patience. what completes the sentence "waiting until".
func Until(tb testing.TB, what string, ok func() bool) {
	tb.Helper()
	NoError(tb, what, func() error {
		if !ok() {
			return errFalse
		}
		return nil
	})
}

// True is like Until, for a condition that is clear from the line of the call.
func True(tb testing.TB, ok func() bool) {
	tb.Helper()
	Until(tb, "the condition holds", ok)
}

// NoError waits until check returns nil. After Patience, it fails the test with the last error.
func NoError(tb testing.TB, what string, check func() error) {
	tb.Helper()
	Within(tb, Patience, what, check)
}

// Within is like NoError with another time limit. It returns how long it has waited.
func Within(tb testing.TB, limit time.Duration, what string, check func() error) time.Duration {
	tb.Helper()
	began := time.Now()
	// The test's context has already ended when cleanup functions run, and they may wait too.
	if err := Wait(context.WithoutCancel(tb.Context()), limit, what, check); err != nil {
		tb.Fatal(err)
	}
	return time.Since(began)
}

// Wait is like Within, for code that runs outside a test, such as TestMain. It also gives up when ctx ends.
func Wait(ctx context.Context, limit time.Duration, what string, check func() error) error {
	began := time.Now()
	for {
		// The last check begins after the limit, so a pause of this process cannot fail the test.
		isLast := time.Since(began) >= limit
		err := check()
		switch {
		case err == nil:
			return nil
		case isLast:
			return fmt.Errorf("timed out after %v waiting until %s: %w", limit, what, err)
		case ctx.Err() != nil:
			return fmt.Errorf("stopped waiting until %s: %w", what, errors.Join(ctx.Err(), err))
		}
		time.Sleep(min(max(time.Since(began)/10, minPause), maxPause))
	}
}
