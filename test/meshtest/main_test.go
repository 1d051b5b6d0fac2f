package meshtest_test

import (
	"testing"

	"go.uber.org/goleak"
)

// Fail if a test leaves a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
