package gossip

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// liveNodes records the nodes that memberlist considers alive. A user can make Serf forget
// a live node (serf force-leave -prune). memberlist does not announce that node again
// while it lives, so Serf is told from this record.
type liveNodes struct {
	inner memberlist.EventDelegate // Serf's

	mu    sync.Mutex // guards nodes
	nodes map[string]*memberlist.Node
}

// NotifyJoin implements memberlist.EventDelegate.
func (l *liveNodes) NotifyJoin(n *memberlist.Node) {
	l.inner.NotifyJoin(n)
	l.keep(n)
}

// NotifyUpdate implements memberlist.EventDelegate.
func (l *liveNodes) NotifyUpdate(n *memberlist.Node) {
	l.inner.NotifyUpdate(n)
	l.keep(n)
}

// NotifyLeave implements memberlist.EventDelegate.
func (l *liveNodes) NotifyLeave(n *memberlist.Node) {
	l.mu.Lock()
	delete(l.nodes, n.Name)
	l.mu.Unlock()
	l.inner.NotifyLeave(n)
}

// keep stores a copy of n, because memberlist goes on changing it.
func (l *liveNodes) keep(n *memberlist.Node) {
	own := *n
	own.Addr = slices.Clone(n.Addr)
	own.Meta = bytes.Clone(n.Meta)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes == nil {
		l.nodes = map[string]*memberlist.Node{}
	}
	l.nodes[n.Name] = &own
}

// restore announces a live node to Serf again. It returns false if the node is not alive.
func (l *liveNodes) restore(name string) bool {
	l.mu.Lock()
	n := l.nodes[name]
	l.mu.Unlock()
	if n == nil {
		return false
	}
	l.inner.NotifyJoin(n)
	return true
}

// confirmReap is called when Serf reaps a member, that is, removes it from its list. A live
// member is added again, and the result is false.
func (m *membership) confirmReap(name string) bool {
	if s := m.serf.Load(); s != nil && s.liveNodes.restore(name) {
		m.log.Warn().Str("member", name).Msg("serf force-leave -prune was used on a live member; keeping it")
		return false
	}
	m.knownPeers.forgetIfPruned(name, time.Now().Add(-m.reconnectTimeout()))
	return true
}
