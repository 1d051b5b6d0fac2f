package e2e

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

const patience = poll.Patience

// eventually waits until ok returns nil, and returns how long that took. It fails the test after patience.
func eventually(t *testing.T, what string, ok func() error) time.Duration {
	t.Helper()
	return eventuallyWithin(t, patience, what, ok)
}

// eventuallyWithin is like eventually, for something that can take longer than patience.
func eventuallyWithin(t *testing.T, limit time.Duration, what string, ok func() error) time.Duration {
	t.Helper()
	took := poll.Within(t, limit, what, ok)
	t.Logf("%s after %v", what, took.Round(time.Millisecond))
	return took
}

// promised is like eventually, for something that users can expect within a given time. That time is enforced only with
// MESHGW_FULL=1, because it holds only on a machine with no other work.
func promised(t *testing.T, within time.Duration, what string, ok func() error) time.Duration {
	t.Helper()
	took := eventually(t, what, ok)
	if full() && took > within {
		t.Errorf("%s after %v, want at most %v", what, took.Round(time.Millisecond), within)
	}
	return took
}
