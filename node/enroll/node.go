package enroll

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/saved"

	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/node/settings"
)

// pinsState is the name of the replicated state. Other nodes know it, so it cannot change.
const pinsState = "node-keys"

// Mesh is the part of gossip.Mesh that a Node uses.
type Mesh interface {
	Addr() string
	Members() []gossip.Member
	Call(ctx context.Context, member, service string, request []byte) ([]byte, error)
	Push(state string)
	Forget(member string) error
	SaveKeys() error
	ReloadKeys() error
}

// Certificates are the mesh certificates in use. keystore.MeshTLS implements the interface.
type Certificates interface {
	Certificates() (own *x509.Certificate, roots []*x509.Certificate)
	Reload() error
}

// Parts are the other parts of a running node.
type Parts struct {
	Mesh    Mesh
	TLS     Certificates
	Dir     saved.Dir
	Reseal  func() error    // encrypts the node's files with the primary gossip key
	Exposed func() []string // describes the secrets that every node can read

	RetireKey    func(key []byte) // records that the mesh has stopped using a gossip key; may be nil
	RecheckLinks func()           // closes the incoming links for which IsRevokedLink is true
}

// Node is the enrollment of a running node. It is safe for concurrent use after Connect.
type Node struct {
	parts    Parts
	cfg      *settings.Config
	now      func() time.Time
	log      zerolog.Logger
	identity *Identity // nil if the node's certificates are not automatic

	// Anyone can cause these log lines, so each kind has a rate limit.
	handshakeLog, refusalLog zerolog.Logger

	file    *saved.File
	state   atomic.Pointer[state]
	newPins atomic.Bool // there are pins that gossip has not announced yet

	replaced     atomic.Pointer[replacement] // nil until this process has finished a revocation
	renewalError atomic.Pointer[string]      // nil unless the last attempt at a renewal has failed

	mu       sync.Mutex // held while the state or the credential files change; guards rotation
	rotation *rotation  // nil unless this process takes part in a revocation
	revoking sync.Mutex // held while this node coordinates a revocation

	reservedMu     sync.Mutex // guards reserved
	reserved       reservations
	newReservation chan struct{}
}

// New returns the enrollment of the node with these settings.
func New(cfg *settings.Config, now func() time.Time, log zerolog.Logger) (n *Node, err error) {
	limited := func() zerolog.Logger { return log.Sample(&zerolog.BurstSampler{Burst: 30, Period: time.Minute}) }
	n = &Node{cfg: cfg, now: now, log: log, handshakeLog: limited(), refusalLog: limited(), reserved: reservations{}}
	n.newReservation = make(chan struct{}, 1)
	n.state.Store(&state{})
	n.file = saved.NewFile(saved.Content{
		Name:          StateFile,
		Snapshot:      n.snapshot,
		Restore:       n.restore,
		Digest:        n.digest,
		Irreplaceable: true,
	})
	if cfg.MeshTLS.Auto {
		n.identity, err = loadIdentity(cfg)
	}
	return n, err
}

// Part returns what the enrollment adds to a node. A node without automatic certificates only explains why it
// cannot invite or revoke.
func (n *Node) Part() part.Part {
	p := part.Part{
		Name:     "enrollment",
		Services: map[string]part.Service{rotationService: n.serveOrder},
		Calls:    n.Calls(),
	}
	if n.identity != nil {
		p.Run = n.run
		p.Findings = n.Findings
		p.Services[claimService] = n.serveClaim
		p.States = []saved.Row{{
			Name:      pinsState,
			State:     gossipedPins{n},
			File:      n.file,
			Encrypted: true,
			Backup:    saved.NotBackedUp, // a restored mesh must trust no old node, CA or join token
		}}
	}
	return p
}

// Connect supplies the other parts of the node. It must be called before the node runs.
func (n *Node) Connect(parts Parts) { n.parts = parts }

// IsRotating reports whether a revocation has begun and has not finished.
func (n *Node) IsRotating() bool { return n.state.Load().Rotating }

// Revoking returns the name of the node whose revocation has begun and has not finished, or "".
func (n *Node) Revoking() string {
	if s := n.state.Load(); s.Rotating {
		return s.lastRevoked()
	}
	return ""
}

func (n *Node) snapshot() []byte {
	data, _ := json.Marshal(n.state.Load()) // never fails
	return data
}

func (n *Node) digest() []byte {
	sum := sha256.Sum256(n.snapshot())
	return sum[:]
}

func (n *Node) restore(snapshot []byte) error {
	var s state
	err := json.Unmarshal(snapshot, &s)
	if err == nil {
		n.state.Store(&s)
	}
	return err
}

// update changes a copy of the state and saves it. If update fails, nothing has changed. The caller holds n.mu.
func (n *Node) update(change func(*state) error) error {
	before := n.state.Load()
	next := *before
	if err := change(&next); err != nil {
		return err
	}
	n.state.Store(&next)
	if err := n.file.Save(); err != nil {
		n.state.Store(before)
		return fmt.Errorf("%w: %w", saved.ErrUnsaved, err)
	}
	return nil
}

// checkEnrolled returns why this node cannot invite, renew or take part in a revocation.
func (n *Node) checkEnrolled() error {
	if n.identity == nil {
		return fmt.Errorf(
			"%s was not set up by 'meshgw init' or 'meshgw join', so it has no automatic mesh certificate",
			n.cfg.Node.Name,
		)
	}
	return n.state.Load().checkName(n.cfg.Node.Name, n.identity)
}

func (n *Node) run(ctx context.Context) {
	var watching sync.WaitGroup
	watching.Go(func() { n.watchReservations(ctx) })
	n.keepRenewed(ctx)
	watching.Wait()
}

// keepRenewed renews the node's certificate whenever that is due, until ctx ends.
func (n *Node) keepRenewed(ctx context.Context) {
	for interval := min(n.cfg.MeshTLS.Lifetime/20, time.Minute); ; {
		if err := n.renewIfDue(); err != nil {
			n.renewalError.Store(new(err.Error()))
			n.log.Error().Err(err).Msg("this node cannot renew its mesh certificate")
		} else {
			n.renewalError.Store(nil)
		}
		if !loop.Pause(ctx, interval) {
			return
		}
		if n.IsRotating() {
			n.refusalLog.Warn().Msg(errRotating.Error())
		}
	}
}

// RenewalError returns why the node cannot renew its certificate, or "".
func (n *Node) RenewalError() string {
	if err := n.checkEnrolled(); err != nil {
		return err.Error()
	}
	if why := n.renewalError.Load(); why != nil {
		return *why
	}
	return ""
}

// RenewalTime returns when the node renews its certificate c.
func (n *Node) RenewalTime(c *x509.Certificate) time.Time {
	return renewalTime(c, n.cfg.MeshTLS.Lifetime)
}

func (n *Node) renewIfDue() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.checkEnrolled(); err != nil {
		return err
	}
	if own, _ := n.parts.TLS.Certificates(); !isDue(own, n.now(), n.cfg.MeshTLS.Lifetime) {
		return nil
	}
	return n.renew()
}

// renew issues a certificate and puts it into use. The caller holds n.mu.
func (n *Node) renew() error {
	ca := n.state.Load().Authority
	certificate, err := ca.issue(n.cfg.Node.Name, n.identity, n.now(), n.cfg.MeshTLS.Lifetime)
	if err == nil {
		_, roots := n.parts.TLS.Certificates()
		err = verify(certificate, roots, n.cfg.Node.Name, n.now())
	}
	if err == nil {
		err = n.replaceTLSFile(n.cfg.MeshTLS.Cert, certificate)
	}
	if err == nil {
		own, _ := n.parts.TLS.Certificates()
		n.log.Info().Time("until", own.NotAfter).Msg("renewed the mesh certificate")
	}
	return err
}

// gossipedPins is the replicated part of the state. It implements gossip.State.
type gossipedPins struct{ n *Node }

func (g gossipedPins) Digest() []byte {
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(maps.Keys(g.n.state.Load().Pins)), "")))
	return sum[:]
}

func (g gossipedPins) Delta(digest []byte) ([]byte, error) {
	if slices.Equal(digest, g.Digest()) {
		return nil, nil
	}
	return json.Marshal(g.n.state.Load().Pins)
}

// Changes makes the peers fetch new pins, because a pin does not fit into a packet together with its signer's pin.
func (g gossipedPins) Changes(int) (data []byte, oversized bool) { return nil, g.n.newPins.Swap(false) }

func (g gossipedPins) Merge(data []byte) error {
	var others pins
	if err := json.Unmarshal(data, &others); err != nil {
		return err
	}
	g.n.mu.Lock()
	defer g.n.mu.Unlock()
	next := *g.n.state.Load()
	if merged := next.Pins.merge(others, next.Generation); !next.Rotating && len(merged) > len(next.Pins) {
		g.n.reserveNew(next.Pins, merged)
		next.Pins = merged
		g.n.state.Store(&next)
		g.n.newPins.Store(true)
		g.n.file.Touch()
	}
	return nil
}

// serveInvite issues a token.
func (n *Node) serveInvite(_ *http.Request, caller string, decode func(any) error) (any, error) {
	var request api.InviteRequest
	if err := decode(&request); err != nil {
		return nil, err
	}
	added, addresses, err := readInviteRequest(request, n.parts.Mesh.Addr(), n.now())
	if err != nil {
		return nil, api.NewProblem(http.StatusUnprocessableEntity, "%v", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.checkEnrolled(); err != nil {
		return nil, problem(err)
	}
	token := newToken(addresses, n.identity.publicKey())
	err = n.update(func(s *state) (err error) {
		if s.Rotating {
			return errRotating
		}
		s.Invitations, err = s.Invitations.add(token.ID(), added, n.now())
		return err
	})
	if err != nil {
		return nil, problem(err)
	}
	n.log.Info().
		Str("invitation", token.ID()[:8]).
		Int("count", added.Count).
		Time("expires", added.Expires).
		Str("by", caller).
		Msg("issued a join token")
	return api.Invitation{
		Token:     token.text,
		Node:      n.cfg.Node.Name,
		Addresses: addresses,
		Count:     added.Count,
		Expires:   added.Expires,
	}, nil
}

// readInviteRequest checks a request and fills in its defaults. own is the node's gossip address.
func readInviteRequest(r api.InviteRequest, own string, now time.Time) (i invitation, addresses []string, err error) {
	ttl := time.Hour
	if r.TTL != "" {
		if ttl, err = time.ParseDuration(r.TTL); err != nil || ttl <= 0 || ttl > maxTTL {
			return i, nil, fmt.Errorf("ttl: %q: want a duration such as 30m or 24h, up to %.0fh", r.TTL, maxTTL.Hours())
		}
	}
	if r.Count < 0 || r.Count > maxUses {
		return i, nil, fmt.Errorf("count: %d: want 1 to %d", r.Count, maxUses)
	}
	if r.Region != "" && (settings.CheckNodeName(r.Region) != nil || len(r.Region) > 64) {
		return i, nil, fmt.Errorf("region: %q: want 1 to 64 of A-Z a-z 0-9 . _ -", r.Region)
	}
	_, port, _ := net.SplitHostPort(own)
	for _, address := range r.Addresses {
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), port)
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 {
		addresses = []string{own}
	}
	if err := checkAddresses(addresses); err != nil {
		return i, nil, fmt.Errorf("addresses: %w", err)
	}
	return invitation{Expires: now.Add(ttl).UTC(), Count: max(r.Count, 1), Region: r.Region}, addresses, nil
}

// serveInvitations lists the tokens with which a machine could still join.
func (n *Node) serveInvitations(*http.Request, string, func(any) error) (any, error) {
	if err := n.checkEnrolled(); err != nil {
		return nil, problem(err)
	}
	return api.OpenInvitations{Node: n.cfg.Node.Name, Invitations: n.state.Load().Invitations.open(n.now())}, nil
}

// serveCancel cancels all tokens that this node has issued.
func (n *Node) serveCancel(_ *http.Request, caller string, _ func(any) error) (any, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.checkEnrolled(); err != nil {
		return nil, problem(err)
	}
	canceled := len(n.state.Load().Invitations.open(n.now()))
	if err := n.update(func(s *state) error { s.Invitations = nil; return nil }); err != nil {
		return nil, problem(err)
	}
	n.log.Info().Int("count", canceled).Str("by", caller).Msg("canceled the join tokens")
	return api.CanceledInvitations{Node: n.cfg.Node.Name, Count: canceled}, nil
}

func problem(err error) *api.Problem {
	if errors.Is(err, saved.ErrUnsaved) {
		return api.NewProblem(http.StatusInsufficientStorage, "%v", err)
	}
	return api.NewProblem(http.StatusConflict, "%v", err)
}

// replaceTLSFile writes a file of the data directory, and puts the mesh certificates into use.
func (n *Node) replaceTLSFile(path string, content []byte) error {
	if err := n.parts.Dir.Write(filepath.Base(path), content); err != nil {
		return err
	}
	return n.parts.TLS.Reload()
}
