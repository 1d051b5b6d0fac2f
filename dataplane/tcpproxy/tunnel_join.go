package tcpproxy

import (
	"cmp"
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// TunnelTimeouts are the timeouts of a tunnel. The zero value has the defaults.
type TunnelTimeouts struct {
	Idle   time.Duration   // how long both directions may be silent; the default is an hour
	Write  time.Duration   // how long either side may accept nothing; the default is a minute
	Pauses *pause.Detector // extends the timeouts; may be nil
	Memory *budget.Account // pays for buffers; may be nil

	// WatchesClient means that the caller disconnects a client that accepts nothing, so Write applies
	// only to the endpoint.
	WatchesClient bool

	// SecureClient means that the client uses TLS, whose buffer grows with what the client sends.
	SecureClient bool
}

// Join is Timeouts.Join with the default timeouts.
func Join(client, endpoint net.Conn, received []byte, shut func(), spawn func(func())) (up, down int64, err error) {
	return TunnelTimeouts{}.Join(client, endpoint, received, shut, spawn)
}

// Join copies both ways until both sides have closed theirs, one side fails or accepts nothing, or both
// are idle for too long. received was read from the endpoint before. If one side ends, the other
// is half-closed, so that it can finish. shut closes both connections, and is called after an error.
// The last argument is not used. up and down are bytes.
func (t TunnelTimeouts) Join(
	client, endpoint net.Conn,
	received []byte,
	shut func(),
	_ func(func()),
) (up, down int64, err error) {
	ended := make(chan Result, 1)
	maxStall := cmp.Or(t.Write, DefaultMaxStall)
	cfg := Config{
		Client:   Side{Conn: client, MaxStall: maxStall, OwesRecord: t.SecureClient},
		Endpoint: Side{Conn: endpoint, MaxStall: maxStall, Received: received},
		Idle:     cmp.Or(t.Idle, DefaultIdle),
		Pauses:   t.Pauses,
		Memory:   cmp.Or(t.Memory, new(budget.Account)),
		Done:     func(result Result) { ended <- result },
	}
	if t.WatchesClient {
		cfg.Client.MaxStall = 0
	}
	New(cfg).Start()
	result := <-ended
	if result.Err != nil {
		shut()
	}
	return result.In, result.Out, result.Err
}
