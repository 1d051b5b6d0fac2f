//go:build !linux

package socket

import "syscall"

// SendRoom returns 0, because the free space of a socket is only known on Linux.
func SendRoom(syscall.RawConn) int { return 0 }

func unsent(syscall.RawConn) int { return 0 }

// LimitUnread does nothing on this system.
func LimitUnread(syscall.RawConn, int) bool { return false }

// IsFull returns false, because that is unknown on this system.
func IsFull(syscall.RawConn, int) bool { return false }

// Memory returns 0, because the value is unknown on this system.
func Memory(syscall.RawConn) int64 { return 0 }

// MemoryOfAll returns 0 as a known value, because Memory would find nothing either.
func MemoryOfAll() (bytes int64, known bool) { return 0, true }
