package pacing

import (
	"errors"
	"os"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// poller waits for the next poll of the network. It sends itself a byte: the kernel reports that after all sockets that were
// readable before.
type poller struct {
	sender   int // descriptor
	receiver *os.File
	raw      syscall.RawConn // of receiver
}

func newPoller() (*poller, error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	for _, fd := range pair {
		syscall.CloseOnExec(fd)
		err = errors.Join(err, syscall.SetNonblock(fd, true))
	}
	p := &poller{sender: pair[0], receiver: os.NewFile(uintptr(pair[1]), "pacing")} //nolint:gosec // a descriptor is not negative
	if err == nil {
		p.raw, err = p.receiver.SyscallConn()
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// awaitPoll returns at once if anything fails: requests then begin as they would without a Pacer.
func (p *poller) awaitPoll() {
	signal, isSent := make([]byte, 1), false
	_ = p.raw.Read(func(fd uintptr) bool {
		if isSent {
			_, _ = socket.TryRead(int(fd), signal) //nolint:gosec // a descriptor fits
			return true
		}
		_, err := socket.TryWrite(p.sender, &[3][]byte{signal})
		isSent = err == nil
		return !isSent
	})
}

func (p *poller) close() {
	_ = p.receiver.Close()
	_ = syscall.Close(p.sender)
}
