package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/gossip/wire"
)

// StreamTLS adds mutual TLS to the streams between nodes, with certificates of the mesh's
// CA. A dialer that knows the name of the node it calls requires a certificate for that
// name, and a caller must have a certificate for the name it gives.
type StreamTLS struct {
	// Client returns the TLS settings for a call to the named node; if node is empty, to
	// any node of the mesh.
	Client func(node string) *tls.Config
	// Server returns the TLS settings for incoming calls.
	Server func() *tls.Config
	// Prefer also accepts peers without certificates, for the time in which the nodes of a
	// mesh get theirs. The gossip key alone is then enough, as without TLS.
	Prefer bool
}

func (t *StreamTLS) required() bool { return t != nil && !t.Prefer }

// authorize rejects a caller whose certificate does not name a member of the mesh. A node
// that is about to join may identify itself, with the name in its certificate.
func (c *calls) authorize(s *stream.Stream, service string, request []byte) error {
	if service == identityService {
		if caller, err := wire.DecodeIdentityRequest(request); err == nil && !s.CertifiedFor(caller.Name) {
			return fmt.Errorf("the caller's certificate is not for its name %q", caller.Name)
		}
		return nil
	}
	for began := time.Now(); !c.isMember(s); time.Sleep(memberPoll) {
		if time.Since(began) > memberWait {
			return errNotMember
		}
	}
	return nil
}

// A node may call in the moment before this node knows that it has joined. It is given
// memberWait for that.
const (
	memberWait = time.Second
	memberPoll = 20 * time.Millisecond
)

var errNotMember = errors.New("the certificate names no member of this mesh")

func (c *calls) isMember(s *stream.Stream) bool {
	for _, member := range c.members.list.Load().members {
		if s.CertifiedFor(member.Name) {
			return true
		}
	}
	return !s.HasTLS()
}

// dial opens a stream to the node called name at addr; if name is empty, to any node there.
// It gives up soon, because other calls may wait for it while a peer is cut off or frozen.
func (c *calls) dial(ctx context.Context, addr, name string) (*stream.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*c.timing.handshakeTimeout)
	defer cancel()
	trust := c.cfg.TLS
	if trust == nil {
		return c.dialStream(ctx, addr, nil)
	}
	s, err := c.dialStream(ctx, addr, trust.Client(name))
	if trust.Prefer && errors.Is(err, ErrCertificate) {
		return c.dialStream(ctx, addr, nil)
	}
	return s, err
}

// dialStream opens a stream to addr, with TLS if secure is not nil.
func (n *localNode) dialStream(ctx context.Context, addr string, secure *tls.Config) (*stream.Stream, error) {
	c, err := n.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	s, err := stream.Open(ctx, n.stats.traffic.Count(c), n.keyring(), secure)
	if err != nil {
		return nil, n.judgeRejection(err)
	}
	s.Guard = callGuard{n.cfg.Record}
	return s, nil
}
