package reach_test

import (
	"testing"

	"go.uber.org/goleak"
)

// The package must not leak goroutines.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
