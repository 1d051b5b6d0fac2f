package enroll

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/node/settings"
)

// A machine joins over TLS 1.3 on the gossip port of the inviting node. It checks that node's key against the
// token, and only then sends one JSON request with the token. The response is one JSON document.
const (
	joinProtocol = "meshgw-join/1"
	joinTimeout  = 20 * time.Second
	// dialTimeout bounds connecting. At the inviting node, it bounds the handshake and reading the request.
	dialTimeout = 5 * time.Second
	maxRequest  = 8 << 10
	maxResponse = 32 << 20 // the pins of the largest mesh fit
	maxSeeds    = 5
)

type joinResponse struct {
	Refusal string    `json:"refusal,omitempty"`
	Grant   *Grant    `json:"grant,omitempty"`
	Time    time.Time `json:"time"` // the clock of the inviting node

	// Membership answers a request without a token.
	Membership string `json:"membership,omitempty"`
}

// The values of joinResponse.Membership.
const (
	isMember   = "member"
	isStranger = "stranger"
)

// tlsConfig returns the settings for both ends of a join. The certificate only carries the node's key, so the
// exchange does not depend on the clocks.
func (id *Identity) tlsConfig() (*tls.Config, error) {
	template := &x509.Certificate{
		NotAfter:  time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC),
		NotBefore: time.Unix(0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, id.signing.Public(), id.signing)
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{joinProtocol},
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequireAnyClientCert,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: id.signing}},
	}, err
}

// nameInUse begins the refusal for the name of a running member. The joining machine waits if it gets this
// refusal, because the member may have died. Nodes of the previous release send and expect the same text, so it cannot change.
const nameInUse = "a running node already has the name "

var errOtherIssuer = errors.New("the node at this address did not issue the token, or the token was altered")

// temporaryError is a failure that may end by itself.
type temporaryError struct{ error }

func (e temporaryError) Unwrap() error { return e.error }

// IsTemporary reports whether an error of Redeem or Member.Check may end by itself.
func IsTemporary(err error) bool {
	_, ok := errors.AsType[temporaryError](err)
	return ok
}

// Dial opens a TCP connection to an address.
type Dial func(ctx context.Context, address string) (net.Conn, error)

// DialTCP is the Dial of the machine's own network.
func DialTCP(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Redeem asks the node that issued a token to admit this machine under the given name. It can be repeated with
// the same identity until the token expires.
func Redeem(ctx context.Context, dial Dial, token Token, name string, id *Identity) (*Grant, error) {
	request := applicant{Token: token.text, Name: name, EncryptionKey: id.decryption.PublicKey().Bytes()}
	response, address, err := askIssuer(ctx, dial, token, id, request)
	if err != nil {
		return nil, err
	}
	if response.Grant == nil {
		err := fmt.Errorf("the node at %s refused: %s", address, response.Refusal)
		if strings.HasPrefix(response.Refusal, nameInUse) {
			return nil, temporaryError{err}
		}
		return nil, err
	}
	if err := checkClock(time.Now(), response.Time); err != nil {
		return nil, fmt.Errorf("compared with the node at %s, %w", address, err)
	}
	others := slices.DeleteFunc(response.Grant.Seeds, func(s string) bool { return s == address })
	response.Grant.Seeds = append([]string{address}, others...)
	return response.Grant, nil
}

// Check returns an error unless the member belongs to the mesh that issued the token. It does not use the token
// up. The issuer is asked first, because a revoked member does not know that it was revoked.
func (m *Member) Check(ctx context.Context, token Token) error {
	response, _, err := askIssuer(ctx, DialTCP, token, m.identity, applicant{Name: m.cfg.Node.Name})
	_, knowsIssuer := m.state.Pins[token.issuer]
	switch {
	case err == nil && response.Membership == isMember, err != nil && knowsIssuer:
		return nil
	case err != nil:
		return err
	}
	return errors.New(
		"this machine already belongs to a mesh, but the token is from another mesh, or this node's keys were revoked or replaced. " +
			"To replace its credentials and its data, add --force",
	)
}

// askIssuer sends a request to the first address at which the node that issued a token responds.
func askIssuer(
	ctx context.Context,
	dial Dial,
	token Token,
	id *Identity,
	request applicant,
) (_ joinResponse, address string, _ error) {
	secure, err := id.tlsConfig()
	if err != nil {
		return joinResponse{}, "", err
	}
	secure.InsecureSkipVerify = true // VerifyConnection checks the key instead of a chain
	secure.VerifyConnection = func(s tls.ConnectionState) error {
		if fingerprint(s.PeerCertificates[0].RawSubjectPublicKeyInfo) != token.issuer {
			return errOtherIssuer
		}
		return nil
	}
	var failures []error
	for _, address := range token.addresses {
		response, err := ask(ctx, dial, address, secure, request)
		if err == nil {
			return response, address, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", address, err))
	}
	err = fmt.Errorf(
		"could not join through the node that issued the token. That node must be running, and its gossip port must be open to this machine:\n%w",
		errors.Join(failures...),
	)
	if slices.ContainsFunc(failures, func(err error) bool { return !errors.Is(err, errOtherIssuer) }) {
		err = temporaryError{err}
	}
	return joinResponse{}, "", err
}

func ask(
	ctx context.Context,
	dial Dial,
	address string,
	secure *tls.Config,
	request applicant,
) (response joinResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	c, err := connect(ctx, dial, address, secure)
	if err != nil {
		return response, err
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err = json.NewEncoder(c).Encode(request); err == nil {
		err = json.NewDecoder(io.LimitReader(c, maxResponse)).Decode(&response)
	}
	return response, err
}

// connect opens a connection and completes the TLS handshake.
func connect(ctx context.Context, dial Dial, address string, secure *tls.Config) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	plain, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c := tls.Client(plain, secure)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	return c, nil
}

// ServeJoin serves a machine that has opened a TLS connection to the gossip port. It does not close c. The node
// must have an automatic certificate.
func (n *Node) ServeJoin(c net.Conn) {
	from := c.RemoteAddr().String()
	secure, a, err := n.readApplicant(c)
	if err != nil {
		n.handshakeLog.Warn().Err(err).Str("from", from).Msg("an attempt to join failed before it presented a token")
		return
	}
	response := n.respond(a, from)
	_ = c.SetDeadline(time.Now().Add(joinTimeout))
	_ = json.NewEncoder(secure).Encode(response) // the machine repeats the join if the response is lost
}

func (n *Node) respond(a applicant, from string) joinResponse {
	response := joinResponse{Time: n.now()}
	isPinned := n.state.Load().Pins.current()[a.Name] == fingerprint(a.signingKey)
	if a.Token == "" {
		response.Membership = isStranger
		if isPinned {
			response.Membership = isMember
		}
		return response
	}
	invitation := Token{text: a.Token}.ID()[:8]
	grant, err := n.admit(a)
	if err != nil {
		n.refusalLog.Warn().
			Err(err).
			Str("from", from).
			Str("member", a.Name).
			Str("invitation", invitation).
			Msg("refused an attempt to join")
		response.Refusal = err.Error()
		return response
	}
	if !isPinned { // otherwise the machine repeats an interrupted join
		n.log.Info().
			Str("from", from).
			Str("member", a.Name).
			Str("invitation", invitation).
			Msg("admitted a node with a join token")
	}
	response.Grant = grant
	return response
}

func (n *Node) readApplicant(c net.Conn) (secure *tls.Conn, a applicant, err error) {
	tlsConfig, err := n.identity.tlsConfig()
	if err != nil {
		return nil, a, err
	}
	_ = c.SetDeadline(time.Now().Add(dialTimeout))
	secure = tls.Server(c, tlsConfig)
	if err := json.NewDecoder(io.LimitReader(secure, maxRequest)).Decode(&a); err != nil {
		return nil, a, err
	}
	a.signingKey = secure.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo
	if settings.CheckNodeName(a.Name) != nil {
		return nil, a, errors.New("the node name is invalid")
	}
	return secure, a, nil
}

// admit returns the grant for an applicant, after the use of its token is on disk.
func (n *Node) admit(a applicant) (*Grant, error) {
	members := slices.DeleteFunc(slices.Clone(n.parts.Mesh.Members()), func(m gossip.Member) bool {
		return m.Status != api.MemberAlive
	})
	c := claim{Name: a.Name, Key: fingerprint(a.signingKey)}
	isRunning := slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Name == a.Name })
	isRefused := false
	if !isRunning && !n.isReserved(c) {
		trial := *n.state.Load() // only a machine with a valid token may reserve a name
		isRefused = trial.admit(n.identity, a, nil, n.now()) == nil && !n.claimName(members, c)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	var taken error
	if isRunning {
		taken = errors.New(nameInUse + a.Name + ": choose another name with --node, or stop that node first")
	} else if isRefused || n.isReserved(c) {
		taken = fmt.Errorf(
			"another machine has just joined with the name %s, which is reserved for that machine for %.0f minutes: choose another name with --node",
			a.Name,
			reservedFor.Minutes(),
		)
	}
	before := n.state.Load().Pins
	g := &Grant{Seeds: seeds(members)}
	err := n.update(func(s *state) error {
		if err := s.admit(n.identity, a, taken, n.now()); err != nil {
			return err
		}
		g.State = *s
		g.Region = s.Invitations[Token{text: a.Token}.ID()].Region
		g.State.Invitations = nil
		return n.addSettings(g)
	})
	if err == nil {
		n.reserveNew(before, n.state.Load().Pins)
		n.newPins.Store(true)
		n.parts.Mesh.Push(pinsState)
	}
	return g, err
}

// addSettings adds what a new node takes over from this node.
func (n *Node) addSettings(g *Grant) (err error) {
	g.Defaults = map[string]string{
		"region":             n.cfg.Node.Region,
		"profile":            n.cfg.Gossip.Profile,
		"mesh-streams":       n.cfg.Gossip.Streams,
		"mesh-cert-lifetime": n.cfg.MeshTLS.Lifetime.String(),
	}
	if g.ExternalCA, _, err = n.externalCAs(); err != nil {
		return err
	}
	g.GossipKeys, err = n.gossipKeys()
	return err
}

// externalCAs returns the certificates of mesh_tls.ca in PEM format, without any private key that the file may
// also have. It leaves out the automatic mesh CA, and reports whether the file contains that CA.
func (n *Node) externalCAs() (all []byte, hasMeshCA bool, err error) {
	if n.cfg.MeshTLS.ExternalCA == "" {
		return nil, false, nil
	}
	own, ownErr := pemfile.Certificates(n.cfg.MeshTLS.CA, os.ReadFile)
	external, err := pemfile.Certificates(n.cfg.MeshTLS.ExternalCA, os.ReadFile)
	for _, c := range external {
		if slices.ContainsFunc(own, c.Equal) {
			hasMeshCA = true
		} else {
			all = append(all, encodePEM("CERTIFICATE", c.Raw)...)
		}
	}
	return all, hasMeshCA, errors.Join(ownErr, err)
}

func (n *Node) gossipKeys() ([][]byte, error) {
	if err := n.parts.Mesh.SaveKeys(); err != nil {
		return nil, err
	}
	return ReadKeyring(n.cfg.Gossip.KeyringFile)
}

// seeds returns the addresses of a few nodes, each in another region.
func seeds(members []gossip.Member) (addresses []string) {
	seen := map[string]bool{}
	for _, m := range members {
		if m.Node && !seen[m.Region] && len(addresses) < maxSeeds {
			seen[m.Region] = true
			addresses = append(addresses, m.Addr)
		}
	}
	return addresses
}
