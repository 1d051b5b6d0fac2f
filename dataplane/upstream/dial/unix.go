package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/internal/files"
)

// ErrSocketNotAllowed is returned for a unix socket that the node's settings do not allow.
var ErrSocketNotAllowed = errors.New("the socket is not in a directory that --socket-dir allows")

// The pauses between attempts to connect to a unix socket whose backlog is full.
const (
	minBacklogPause = time.Millisecond
	maxBacklogPause = 100 * time.Millisecond
)

// Socket returns a Dialer for the unix socket at path.
func (d *Dialer) Socket(path string) upstream.Dialer {
	return func(ctx context.Context) (net.Conn, error) {
		c, err := d.connectSocket(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("dial: %w", err)
		}
		if err = sendPreamble(ctx, c); err != nil {
			return nil, err
		}
		return c, nil
	}
}

// connectSocket waits while the socket's backlog is full. The kernel does that for TCP, but it
// refuses a connection to a unix socket at once, so a short burst of requests would fail.
func (d *Dialer) connectSocket(ctx context.Context, path string) (net.Conn, error) {
	resolved, err := files.Dirs(d.SocketDirs).Resolve(path)
	if errors.Is(err, files.ErrOutside) {
		return nil, ErrSocketNotAllowed
	}
	if err != nil {
		return nil, err
	}
	address, release, err := pinSocket(resolved)
	if err != nil {
		return nil, err
	}
	defer release()
	for pause := minBacklogPause; ; pause = min(2*pause, maxBacklogPause) {
		c, err := d.Connect(ctx, "unix", address)
		if !errors.Is(err, syscall.EAGAIN) {
			return c, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
