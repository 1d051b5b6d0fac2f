//go:build !linux

package socket

import (
	"net"
	"syscall"
)

// Listener exists only on Linux.
type Listener struct{ net.Listener }

// NewListener returns ln.
func NewListener(ln net.Listener) net.Listener { return ln }

// NewPromptListener returns ln.
func NewPromptListener(ln net.Listener) net.Listener { return ln }

// StopDeferring does nothing.
func (*Listener) StopDeferring() {}

// HasDeferred returns false.
func (*Listener) HasDeferred() bool { return false }

func asLazy(syscall.RawConn) owner { return nil }
