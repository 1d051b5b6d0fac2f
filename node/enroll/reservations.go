package enroll

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/settings"
)

// reservedFor is how long a name is kept for a machine that has joined but whose node has not started yet.
// Without it, a second machine with the same host name would replace the first machine's key.
const reservedFor = 5 * time.Minute

// claimService reserves a name at another node. Other nodes know the service's name, so it cannot change.
const claimService = "claim-node-name"

// claimKeepers is the number of nodes that have to grant a name. Reservations are kept only in memory, so a
// single node would forget them when it restarts.
const claimKeepers = 2

const (
	claimTimeout  = 2 * time.Second // the wait for one node's answer
	claimsTimeout = 8 * time.Second // the wait for all answers; well below joinTimeout
	claimGranted  = "granted"
	claimRefused  = "refused"
)

// reservations has the names that have not been running members since this node learned of them.
type reservations map[string]reservation

type reservation struct {
	key   string // the fingerprint of the machine's signing key
	since time.Time
}

// claim is the request of claimService.
type claim struct {
	Name string `json:"name"`
	Key  string `json:"key"`
}

// claimName reports whether the mesh lets a machine have a name. The first running nodes in the order of names
// decide, so two nodes that admit machines at the same moment ask the same nodes. A node that does not answer
// is skipped.
func (n *Node) claimName(running []gossip.Member, c claim) bool {
	ctx, cancel := context.WithTimeout(context.Background(), claimsTimeout)
	defer cancel()
	byName := func(a, b gossip.Member) int { return cmp.Compare(a.Name, b.Name) }
	grants := 0
	for _, m := range slices.SortedFunc(slices.Values(running), byName) {
		if grants == claimKeepers || ctx.Err() != nil {
			break
		}
		if !m.Node {
			continue
		}
		granted, err := n.claimAt(ctx, m.Name, c)
		if err != nil {
			continue
		}
		if !granted {
			return false
		}
		grants++
	}
	return grants == claimKeepers || n.reserve(c)
}

// claimAt asks one node, which may be this node, to reserve a name.
func (n *Node) claimAt(ctx context.Context, member string, c claim) (granted bool, err error) {
	if member == n.cfg.Node.Name {
		return n.reserve(c), nil
	}
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	request, _ := json.Marshal(c) // never fails
	answer, err := n.parts.Mesh.Call(ctx, member, claimService, request)
	return string(answer) == claimGranted, err
}

func (n *Node) serveClaim(request []byte) ([]byte, error) {
	var c claim
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, err
	}
	if err := settings.CheckNodeName(c.Name); err != nil {
		return nil, err
	}
	if !n.reserve(c) {
		return []byte(claimRefused), nil
	}
	return []byte(claimGranted), nil
}

// reserve reserves a name, unless it is reserved for another machine.
func (n *Node) reserve(c claim) bool {
	n.endReservations()
	n.reservedMu.Lock()
	defer n.reservedMu.Unlock()
	if r, reserved := n.reserved[c.Name]; reserved || len(n.reserved) >= 2*maxPins {
		return r.key == c.Key
	}
	n.reserved[c.Name] = reservation{key: c.Key, since: time.Now()}
	loop.Wake(n.newReservation)
	return true
}

// watchReservations ends each reservation when its node has started, until ctx ends.
func (n *Node) watchReservations(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.newReservation:
		}
		for n.endReservations() > 0 {
			if !loop.Pause(ctx, 100*time.Millisecond) {
				return
			}
		}
	}
}

// endReservations ends the reservations that have expired or whose nodes are running. It returns how many are left.
func (n *Node) endReservations() int {
	members := n.parts.Mesh.Members()
	n.reservedMu.Lock()
	defer n.reservedMu.Unlock()
	maps.DeleteFunc(n.reserved, func(_ string, r reservation) bool { return time.Since(r.since) >= reservedFor })
	for _, m := range members {
		if m.Status == api.MemberAlive {
			delete(n.reserved, m.Name)
		}
	}
	return len(n.reserved)
}

// reserveNew reserves the names of the pins that are in after but not in before.
func (n *Node) reserveNew(before, after pins) {
	n.reservedMu.Lock()
	for key, p := range after {
		if _, known := before[key]; !known {
			n.reserved[p.Name] = reservation{key: key, since: time.Now()}
		}
	}
	n.reservedMu.Unlock()
	loop.Wake(n.newReservation)
}

// isReserved reports whether a name is reserved for another machine.
func (n *Node) isReserved(c claim) bool {
	n.endReservations()
	n.reservedMu.Lock()
	defer n.reservedMu.Unlock()
	r, reserved := n.reserved[c.Name]
	return reserved && r.key != c.Key
}
