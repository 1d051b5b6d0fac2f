package telemetry

import (
	"bytes"
	"slices"
	"sync"
)

// Lines keeps the last lines of the event log. It is safe for concurrent use. The zero
// value is ready to use.
type Lines struct {
	mu    sync.Mutex // guards the rest
	lines [][]byte   // a ring buffer when it is full
	next  int
}

const (
	maxLines     = 512
	maxLineBytes = 2 << 10 // longer lines are left out
)

// Write adds one line.
func (l *Lines) Write(line []byte) (int, error) {
	text := bytes.TrimSuffix(line, []byte("\n"))
	if len(text) > maxLineBytes || bytes.HasSuffix(text, []byte(`":"request"}`)) {
		return len(line), nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) < maxLines {
		l.lines = append(l.lines, bytes.Clone(text))
		return len(line), nil
	}
	l.lines[l.next] = append(l.lines[l.next][:0], text...)
	l.next = (l.next + 1) % maxLines
	return len(line), nil
}

// Last returns the last lines, oldest first, but not more than most.
func (l *Lines) Last(most int) [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Concat(l.lines[l.next:], l.lines[:l.next])
	all = all[max(0, len(all)-most):]
	for i := range all {
		all[i] = bytes.Clone(all[i])
	}
	return all
}
