package roster_test

import (
	"testing"

	"go.uber.org/goleak"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// Fail if a test leaves a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
