package enroll

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
)

// A step is one round of a revocation. All remaining nodes finish a step before any node begins the next step,
// so any two nodes can talk to each other at all times.
type step int

const (
	stepCheck   step = iota // the node confirms that it can take part, and changes nothing
	stepPrepare             // the node decrypts the new keys, unpins the other nodes, and ignores Serf's key queries
	stepAccept              // the node accepts the new gossip key and the new CA besides the old key and CA
	stepUse                 // the node uses the new gossip key and a certificate from the new CA
	stepFinish              // the node drops all older gossip keys and CAs
)

// An order asks one node to take a step. The coordinating node signs it. The revoked node can read and forge
// everything on the connection that carries an order, so nothing depends on that connection.
type order struct {
	Attempt    string    `json:"attempt"` // random; a repeated command makes a new attempt with new keys
	Step       step      `json:"step"`
	To         string    `json:"to"`            // the fingerprint of the recipient's key
	Generation uint64    `json:"generation"`    // higher than that of every node, so that an order cannot be replayed
	Time       time.Time `json:"time,omitzero"` // the coordinator's clock

	// These fields are set in stepCheck and stepPrepare.
	Revoked   string   `json:"revoked,omitempty"`
	Remaining []string `json:"remaining,omitempty"` // the fingerprints of all nodes that take part
	Keys      []byte   `json:"keys,omitempty"`      // newKeys, encrypted for the recipient; only in stepPrepare
}

// keysInfo binds the encrypted keys to their order.
func (o order) keysInfo() string { return "meshgw rotation keys 1 " + o.Attempt + " " + o.To }

type newKeys struct {
	Gossip    []byte    `json:"gossip"`
	Authority authority `json:"authority"`
}

// A receipt confirms a step. The recipient of the order signs it.
type receipt struct {
	Attempt    string `json:"attempt"`
	Step       step   `json:"step"`
	Generation uint64 `json:"generation"`
}

// plan says who takes part in a revocation.
type plan struct {
	remaining pins
	leftOut   []string // the names of pinned nodes that are not members; they lose their access too
}

// maxRevoked is how many revoked names a node remembers, so that an interrupted command can be repeated.
const maxRevoked = 32

var errUnknownNode = errors.New("the mesh has no such node; 'meshgw members' lists the members")

// planRevocation decides which nodes get the new keys. It fails if a member could not take part.
func (s *state) planRevocation(revoked, self string, members []gossip.Member) (plan, error) {
	p := plan{remaining: pins{}}
	current := s.Pins.current()
	isMember := slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Name == revoked })
	switch {
	case revoked == self:
		return p, errors.New("a node cannot revoke itself: run the command on another node")
	case !isMember && current[revoked] == "" && !slices.Contains(s.Revoked, revoked):
		return p, fmt.Errorf("%s: %w", revoked, errUnknownNode)
	}
	var obstacles []string
	for _, m := range members {
		key, pinned := current[m.Name]
		switch {
		case m.Name == revoked, !pinned && slices.Contains(s.Revoked, m.Name):
		case m.Status == api.MemberFailed:
			obstacles = append(obstacles, m.Name+": it has failed. Wait until it is back, or "+removeAdvice(m.Name))
		case m.Status != api.MemberAlive:
			obstacles = append(obstacles, m.Name+": it is stopped. Start it, or "+removeAdvice(m.Name))
		case !pinned:
			const reason = ": it has no pinned key, because it has a certificate from an external CA, or was set up by hand"
			obstacles = append(obstacles, m.Name+reason)
		default:
			p.remaining[key] = s.Pins[key]
		}
	}
	if len(obstacles) > 0 {
		return p, cannotTakePart(obstacles)
	}
	for name, key := range current {
		if _, remains := p.remaining[key]; !remains && name != revoked {
			p.leftOut = append(p.leftOut, name)
		}
	}
	slices.Sort(p.leftOut)
	return p, nil
}

func removeAdvice(name string) string {
	return "remove it with 'meshgw remove " + name + "'. A removed node must stay off until it has joined again, because it would still trust the revoked node"
}

func cannotTakePart(obstacles []string) error {
	return fmt.Errorf("nothing was changed, because these members cannot take part in the revocation:\n%s",
		strings.Join(obstacles, "\n"))
}

// readOrder returns the order in a message, if a pinned node has signed it for the node with the key self.
func (s *state) readOrder(message []byte, self string) (o order, coordinator string, err error) {
	var m signed
	if err := json.Unmarshal(message, &m); err != nil {
		return o, "", err
	}
	signer, pinned := s.Pins[m.Signer]
	if !pinned || s.Pins.current()[signer.Name] != m.Signer {
		return o, "", errors.New(
			"the key of the coordinating node is not pinned here; if that node has just joined, try again in a few seconds",
		)
	}
	if err := m.verify(forOrder, signer, &o); err != nil {
		return o, "", err
	}
	if o.To != self {
		return o, "", errors.New("the key that is pinned for this node's name belongs to another machine")
	}
	return o, signer.Name, nil
}

// remaining returns the pins of the nodes that an order keeps. Every node checks the list against its own pins,
// so a key that any node has revoked does not receive new keys.
func (s *state) remaining(o order) (pins, error) {
	kept := pins{}
	current := s.Pins.current()
	for _, key := range o.Remaining {
		p, pinned := s.Pins[key]
		if !pinned || current[p.Name] != key {
			return nil, fmt.Errorf(
				"the key %.16s is not pinned here. If its node has just joined, try again in a few seconds. If an earlier revocation was interrupted, repeat that command first",
				key,
			)
		}
		kept[key] = p
	}
	return kept, nil
}

// prepare begins a revocation. It also cancels the node's tokens, because the revoked node may have seen them.
func (s *state) prepare(o order) (err error) {
	if o.Generation <= s.Generation {
		return errors.New("the order is outdated, or another revocation has begun")
	}
	if s.Pins, err = s.remaining(o); err != nil {
		return err
	}
	revoked := slices.DeleteFunc(slices.Clone(s.Revoked), func(name string) bool { return name == o.Revoked })
	revoked = append(revoked, o.Revoked)
	s.Revoked = revoked[max(0, len(revoked)-maxRevoked):]
	s.Generation = o.Generation
	s.Rotating = true
	s.Invitations = nil
	return nil
}

// report lists the nodes of a plan for the operator.
func (p plan) report(revoked string) api.Revocation {
	r := api.Revocation{Node: revoked, LeftOut: append([]string{}, p.leftOut...)}
	byName := func(a, b pin) int { return strings.Compare(a.Name, b.Name) }
	for _, kept := range slices.SortedFunc(maps.Values(p.remaining), byName) {
		r.Remaining = append(r.Remaining, api.EnrolledNode{Name: kept.Name, InvitedBy: kept.InvitedBy})
	}
	return r
}
