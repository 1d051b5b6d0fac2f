package sched

import (
	"errors"
	"os"
	"syscall"
)

// This file lets a goroutine wait until Go's scheduler has polled the network. The scheduler polls only when no
// goroutine is runnable, or after 10 ms. Calling runtime.Gosched does not make it poll.

// pollWaiter waits for the next poll. It sends itself a byte: the kernel reports that after all sockets that were readable
// before. It is safe for concurrent use: callers wait in turn, each for a poll of its own.
type pollWaiter struct {
	sender   int // descriptor
	receiver *os.File
	raw      syscall.RawConn // the raw connection of receiver
}

// newPollWaiter returns an error if the system has no two descriptors left.
func newPollWaiter() (*pollWaiter, error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	for _, fd := range pair {
		syscall.CloseOnExec(fd)
		err = errors.Join(err, syscall.SetNonblock(fd, true))
	}
	w := &pollWaiter{sender: pair[0], receiver: os.NewFile(uintptr(pair[1]), "netpoll")}
	if err == nil {
		w.raw, err = w.receiver.SyscallConn()
	}
	if err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Wait returns after the next poll, or at once if anything fails. The goroutines that the poll has woken may not have run yet.
func (w *pollWaiter) Wait() {
	signal := make([]byte, 1)
	isSent := false
	_ = w.raw.Read(func(fd uintptr) bool {
		if isSent {
			_, _ = syscall.Read(int(fd), signal)
			return true
		}
		_, err := syscall.Write(w.sender, signal)
		isSent = err == nil
		return !isSent
	})
}

// Close frees the descriptors, and ends all waits.
func (w *pollWaiter) Close() {
	_ = w.receiver.Close() // first, since it waits for a callback that may be using the sender
	_ = syscall.Close(w.sender)
}
