package kafka

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// repeatAfter is how long a warning is not repeated. During an outage, the same warning comes with every retry.
const repeatAfter = time.Minute

// retryLog logs the warnings of franz-go and of our own retries.
type retryLog struct {
	log *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // by message
}

func (l *retryLog) warn(message string, attributes ...any) {
	l.mu.Lock()
	due := time.Since(l.logged[message]) >= repeatAfter
	if due {
		l.logged[message] = time.Now()
	}
	l.mu.Unlock()
	if due {
		l.log.Warn(message, attributes...)
	}
}

// Level implements kgo.Logger.
func (*retryLog) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (l *retryLog) Log(_ kgo.LogLevel, message string, attributes ...any) {
	// The client says this when it has no position for any partition, which is normal because it fetches none.
	if strings.HasPrefix(message, "received an OffsetCommitResponse after") {
		return
	}
	for _, value := range attributes {
		if err, ok := value.(error); ok && (errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed)) {
			return
		}
	}
	l.warn("Kafka client: "+message, attributes...)
}
