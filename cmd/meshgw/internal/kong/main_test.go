package kong_test

import (
	"testing"

	"go.uber.org/goleak"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// No test may leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
