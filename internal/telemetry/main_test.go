package telemetry_test

import (
	"testing"

	"go.uber.org/goleak"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// Whoever starts a goroutine waits for it.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
