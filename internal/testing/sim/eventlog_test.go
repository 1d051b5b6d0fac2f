package sim

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// eventLog records what happened, to find the reason of a failure.
type eventLog struct {
	began time.Time

	mu      sync.Mutex // guards the rest
	lines   []string
	failure string // the first broken promise
}

// logf adds a line with the current virtual time.
func (s *eventLog) logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add("         "+format, args...)
}

func (s *eventLog) add(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf("%8.3fs ", time.Since(s.began).Seconds())+fmt.Sprintf(format, args...))
}

// fail records a broken promise. Only the first one counts, because others follow from it.
func (s *eventLog) fail(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add("BROKEN   "+format, args...)
	if s.failure == "" {
		s.failure = fmt.Sprintf(format, args...)
	}
}

func (s *eventLog) firstFailure() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

func (s *eventLog) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.lines, "\n")
}

// logOf returns a logger that writes a node's log into the event log.
func (s *eventLog) logOf(node string) zerolog.Logger {
	return zerolog.New(logLines{s, node}).Level(zerolog.InfoLevel)
}

type logLines struct {
	log  *eventLog
	node string
}

func (l logLines) Write(line []byte) (int, error) {
	l.log.mu.Lock()
	defer l.log.mu.Unlock()
	l.log.add("%-8s %s", l.node, bytes.TrimSpace(line))
	return len(line), nil
}
