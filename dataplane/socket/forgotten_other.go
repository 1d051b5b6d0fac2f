//go:build !linux

package socket

import "syscall"

// IsForgotten returns false, because that is unknown on this system.
func IsForgotten(syscall.RawConn) bool { return false }

// DropUnsent does nothing and returns false, because retransmissions are unknown on this system.
func DropUnsent(syscall.RawConn) bool { return false }
