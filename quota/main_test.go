package quota_test

import (
	"testing"

	"go.uber.org/goleak"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// The package must not leak goroutines, nor must its tests.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
