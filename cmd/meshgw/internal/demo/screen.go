package demo

import (
	"fmt"
	"io"
	"sync"
)

// screen writes lines. On a terminal it has a status line below them, which changes.
type screen struct {
	out      io.Writer
	terminal bool
	colors   bool

	mu     sync.Mutex // guards the rest
	status string
}

// Write implements io.Writer. p must end with a line break.
func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	return s.out.Write(p)
}

func (s *screen) printf(format string, args ...any) { _, _ = fmt.Fprintf(s, format, args...) }

// show replaces the status line. Without a terminal nobody sees it. On a narrow one it is
// cut off, since only one line can be replaced.
func (s *screen) show(format string, args ...any) {
	if !s.terminal {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if text := fmt.Sprintf(format, args...); text != s.status {
		s.clear()
		s.status = text
		_, _ = io.WriteString(s.out, wrapOff+s.styled(dim, text)+wrapOn)
	}
}

// hide removes the status line.
func (s *screen) hide() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
}

func (s *screen) clear() {
	if s.status != "" {
		_, _ = io.WriteString(s.out, "\r\x1b[K")
		s.status = ""
	}
}

// Codes for terminals.
const (
	wrapOff = "\x1b[?7l"
	wrapOn  = "\x1b[?7h"

	bold  = "\x1b[1m"
	dim   = "\x1b[2m"
	green = "\x1b[32m"
	red   = "\x1b[31m"
)

func (s *screen) styled(code, text string) string {
	if !s.colors {
		return text
	}
	return code + text + "\x1b[0m"
}
