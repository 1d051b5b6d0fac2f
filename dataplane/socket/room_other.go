//go:build !linux

package socket

import "syscall"

// SendRoom returns 0, because the free space of a socket is only known on Linux.
func SendRoom(syscall.RawConn) int { return 0 }
