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

	mu       sync.Mutex // guards the rest
	lines    []logLine
	failure  string // the first broken promise
	failedAt int    // the number of lines up to that failure
}

type logLine struct {
	text   string
	ofNode bool // a node has logged it
}

// logf adds a line with the current virtual time.
func (s *eventLog) logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add("         "+format, args...)
}

func (s *eventLog) add(format string, args ...any) {
	s.lines = append(s.lines, logLine{text: fmt.Sprintf("%8.3fs ", time.Since(s.began).Seconds()) + fmt.Sprintf(format, args...)})
}

// fail records a broken promise. Only the first one counts, because others follow from it.
func (s *eventLog) fail(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add("BROKEN   "+format, args...)
	if s.failure == "" {
		s.failure = fmt.Sprintf(format, args...)
		s.failedAt = len(s.lines)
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
	return joinLines(s.lines, 0)
}

// beforeFailure returns the scenario's events up to the first failure, and the last lines that the nodes logged
// before it. Run the test with -v to see all lines.
func (s *eventLog) beforeFailure() string {
	const recent = 100
	s.mu.Lock()
	defer s.mu.Unlock()
	return joinLines(s.lines[:s.failedAt], s.failedAt-recent)
}

// joinLines joins the lines, and leaves out the nodes' lines before the index nodesFrom. It keeps those about
// failed members, which often explain a wrong response several seconds later.
func joinLines(lines []logLine, nodesFrom int) string {
	var text strings.Builder
	for i, line := range lines {
		if !line.ofNode || i >= nodesFrom || strings.Contains(line.text, `"member failed"`) {
			text.WriteString(line.text + "\n")
		}
	}
	return text.String()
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
	l.log.lines[len(l.log.lines)-1].ofNode = true
	return len(line), nil
}
