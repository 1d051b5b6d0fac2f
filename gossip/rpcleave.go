package gossip

import (
	"bytes"
	"net"
	"sync/atomic"

	"github.com/hashicorp/serf/serf"
)

// leaveCommand keeps Serf running after `serf leave`, so that the node can exchange datagrams while it drains. Serf's
// RPC has no hook for this command. It logs a line, leaves, writes its answer, and then shuts Serf down. So this type
// watches the RPC's log for the beginning, and does not return from writing the answer until Serf is to stop.
type leaveCommand struct {
	onBegin  func()
	hasLeft  func() bool
	onAnswer func()
	stopping <-chan struct{}

	hasBegun atomic.Bool
}

func (m *Mesh) newLeaveCommand(s *serfInstance) *leaveCommand {
	return &leaveCommand{
		onBegin: m.cfg.OnLeaveCommand,
		hasLeft: func() bool { return s.serf().State() == serf.SerfLeft },
		onAnswer: func() {
			m.leaveOnce.Do(func() {
				close(m.leaving)
				close(m.leftByCommand)
			})
		},
		stopping: s.agent.ShutdownCh(),
	}
}

// Write implements io.Writer for the log of the RPC.
func (l *leaveCommand) Write(line []byte) (int, error) {
	_, text, _ := bytes.Cut(line, []byte("] "))
	if string(text) == "agent.ipc: Graceful leave triggered\n" && !l.hasBegun.Swap(true) {
		l.onBegin()
	}
	return len(line), nil
}

type leaveListener struct {
	net.Listener

	command *leaveCommand
}

// Accept implements net.Listener.
func (l leaveListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &leaveConn{Conn: c, command: l.command}, nil
}

type leaveConn struct {
	net.Conn

	command  *leaveCommand
	hasAsked atomic.Bool // the command has arrived on this connection
}

// leaveRequest is the part of a request's header that names the command, in MessagePack.
const leaveRequest = "\xa7Command\xa5leave"

// Read implements net.Conn.
func (c *leaveConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if bytes.Contains(b[:n], []byte(leaveRequest)) {
		c.hasAsked.Store(true)
	}
	return n, err
}

// Write implements net.Conn. It also waits after the refusal of a second command, because the RPC would shut Serf down then too.
func (c *leaveConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if l := c.command; c.hasAsked.Load() && l.hasBegun.Load() {
		if l.hasLeft() {
			l.onAnswer()
		}
		<-l.stopping
	}
	return n, err
}

// LeftByCommand returns a channel that is closed when this node has left because of `serf leave`, if
// Config.OnLeaveCommand is set.
func (m *Mesh) LeftByCommand() <-chan struct{} { return m.leftByCommand }
