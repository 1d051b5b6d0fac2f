package node

import (
	"testing"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/meshgw/meshgw/internal/telemetry/logs"
)

// Every goroutine that is started has to end.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func noLog() *logs.Log { return &logs.Log{Events: zerolog.Nop(), Requests: zerolog.Nop()} }
