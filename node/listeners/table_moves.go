package listeners

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/routetable"
)

// A listener that moves keeps its old port until the new port is open. The exception is a port that this node's
// own listeners hold, as after a rename or a swap. Such a port is closed and opened again at once.

// handOverRetry is the time between two attempts to take over a port from another listener of this node. Each
// attempt ends that listener's connections.
const handOverRetry = time.Minute

// openWanted opens the wanted listeners that are new or have moved, and closes their old ports. The caller holds l.mu.
func (l *FromTable) openWanted(wanted map[string]*routetable.Listener) (changed bool) {
	// blocked has the listeners whose ports are held by other listeners of this node.
	blocked := map[string]*tableListener{}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if old := l.open[name]; old != nil && samePort(wanted[name], old.spec) {
			continue
		}
		next, err := l.prepare(wanted[name])
		if err == nil {
			if err = l.listen(next); l.isOwnConflict(wanted[name], err) {
				blocked[name] = next
				continue
			}
		}
		l.record(name, err)
		changed = changed || err == nil
	}
	l.dropStuck(blocked, wanted)
	for _, name := range slices.Sorted(maps.Keys(blocked)) {
		next := blocked[name]
		holders := l.holdersOf(next.spec)
		last := l.failed[name]
		hasJustFailed := last.handOver == next.spec && time.Since(last.at) < handOverRetry
		if len(holders) > 0 && hasJustFailed {
			continue
		}
		err := l.takeOver(next, holders)
		l.record(name, err)
		if err != nil {
			failure := l.failed[name]
			failure.handOver = next.spec
			failure.at = time.Now()
			l.failed[name] = failure
		}
		changed = true
	}
	return changed
}

// dropStuck removes from blocked the listeners that wait for the port of a listener which cannot leave that port.
func (l *FromTable) dropStuck(blocked map[string]*tableListener, wanted map[string]*routetable.Listener) {
	for again := true; again; {
		again = false
		for name, next := range blocked {
			for _, holder := range l.holdersOf(next.spec) {
				if other := holder.spec.Name; wanted[other] != nil && blocked[other] == nil {
					l.record(name, fmt.Errorf("listener %s still has the address %s", other, holder.spec.Address))
					delete(blocked, name)
					again = true
					break
				}
			}
		}
	}
}

// takeOver closes the listeners that hold the port of next, and opens next. If that fails, it opens them again.
func (l *FromTable) takeOver(next *tableListener, holders []*tableListener) error {
	for _, holder := range holders {
		l.close(holder)
	}
	err := l.listen(next)
	if err != nil {
		for _, holder := range holders {
			err = errors.Join(err, l.listen(holder))
		}
	}
	return err
}

// holdersOf returns the open listeners that keep spec from being opened.
func (l *FromTable) holdersOf(spec *routetable.Listener) (holders []*tableListener) {
	for _, open := range l.open {
		if open.spec.SharesPort(spec) {
			holders = append(holders, open)
		}
	}
	return holders
}

// isOwnConflict reports whether err says that the port of spec is in use, and a listener of this node uses it.
func (l *FromTable) isOwnConflict(spec *routetable.Listener, err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) && len(l.holdersOf(spec)) > 0
}

// Lacks returns why this node could not open listeners of a change. A port that a listener of the table
// holds counts as free, because the validator has checked that no two listeners share a port after the change.
func (l *FromTable) Lacks(specs []routetable.Listener) (problems []api.Mistake) {
	for i := range specs {
		spec := &specs[i]
		if spec.Region != "" && spec.Region != l.self.Config.Node.Region {
			continue
		}
		id := spec.ID().String()
		if _, _, err := l.listenerTLS(spec); err != nil {
			problems = append(problems, api.Mistake{Object: id, Field: "tls", Detail: err.Error()})
		}
		if err := l.tryPort(spec); err != nil {
			problems = append(problems, api.Mistake{Object: id, Field: "address", Detail: err.Error()})
		}
	}
	return problems
}

// tryPort returns why the port of spec could not be opened.
func (l *FromTable) tryPort(spec *routetable.Listener) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if open := l.open[spec.Name]; open != nil && open.spec.Address == spec.Address {
		return nil
	}
	ln, err := l.self.Listen(spec.Address)
	if err == nil {
		return ln.Close()
	}
	if l.isOwnConflict(spec, err) {
		return l.otherHolder(spec)
	}
	return err
}

// otherHolder returns an error if a socket besides this node's table listeners keeps spec from being opened. That
// happens when a listener widens from one address to all addresses. Its own port hides the conflict from a test.
func (l *FromTable) otherHolder(spec *routetable.Listener) error {
	if l.self.IsSimulated { // the sockets are not those of this machine
		return nil
	}
	own := map[netip.Addr]bool{}
	port := 0
	for _, holder := range l.holdersOf(spec) {
		if at, ok := holder.served.Addr().(*net.TCPAddr); ok {
			own[at.AddrPort().Addr().Unmap().WithZone("")] = true
			port = at.Port
		}
	}
	for _, ip := range machine.ListeningOn(port) {
		at := net.JoinHostPort(ip.String(), strconv.Itoa(port))
		if !own[ip] && spec.SharesPort(&routetable.Listener{Address: at}) {
			return fmt.Errorf("another socket listens at %s: %w", at, syscall.EADDRINUSE)
		}
	}
	return nil
}
