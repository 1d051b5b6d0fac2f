package members

import (
	"context"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// failingNetwork fails every connection at once.
type failingNetwork struct {
	gossip.Network

	errno syscall.Errno
}

func (n failingNetwork) Dial(context.Context, string) (net.Conn, error) {
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", n.errno)}
}

func TestAProbeTakesAMissingRouteForAPartition(t *testing.T) {
	for errno, isPartition := range map[syscall.Errno]bool{
		syscall.EHOSTUNREACH: true,
		syscall.ENETUNREACH:  true,
		syscall.EACCES:       true,
		syscall.EPERM:        true,
		syscall.EINVAL:       true,
		syscall.ECONNREFUSED: false,
		syscall.EMFILE:       false,
	} {
		synctest.Test(t, func(t *testing.T) {
			port := GossipPort{Network: failingNetwork{errno: errno}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			refused := port.RefusesConnection(ctx, "192.0.2.1:7946")
			timedOut := ctx.Err() != nil
			if refused != (errno == syscall.ECONNREFUSED) || timedOut != isPartition {
				t.Errorf("%v: refused is %v, and timed out is %v", errno, refused, timedOut)
			}
		})
	}
}
