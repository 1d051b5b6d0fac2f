package abilities

import (
	"testing"

	"go.uber.org/goleak"
)

// Every goroutine that is started has to end.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
