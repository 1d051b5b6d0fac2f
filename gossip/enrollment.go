package gossip

import (
	"bytes"
	"errors"
	"net"
	"strings"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Enrollment connects a Mesh with the code that admits and revokes nodes. Each function may be nil.
type Enrollment struct {
	// ServeTLS serves a connection to the gossip port that begins with a TLS handshake. The peer is not
	// authenticated. The connection is closed when ServeTLS returns.
	ServeTLS func(net.Conn)

	// KeysFrozen reports whether Serf's key queries are forbidden. While a node is being revoked, it could use
	// these queries to read the new key with the old key.
	KeysFrozen func() bool
}

// SetEnrollment must be called before Run.
func (m *Mesh) SetEnrollment(e Enrollment) { m.enrollment = e }

// ErrKeysFrozen is returned by InstallKey, UseKey and RemoveKey while a node is being revoked.
var ErrKeysFrozen = errors.New("the gossip keys cannot be changed while a node is being revoked")

func (n *localNode) keysFrozen() bool {
	return n.enrollment.KeysFrozen != nil && n.enrollment.KeysFrozen()
}

// serfRelay is the type of the message that asks a member to pass any message on, encrypted with its own primary key.
const serfRelay = 9

// mayBeKeyQuery reports whether a message is one of Serf's queries that list or change gossip keys, or could carry
// such a query to a node that has already finished the revocation.
func mayBeKeyQuery(msg []byte) bool {
	if len(msg) == 0 || msg[0] != serfQuery {
		return len(msg) > 0 && msg[0] == serfRelay
	}
	var query struct{ Name string }
	err := codec.NewDecoder(bytes.NewReader(msg[1:]), &codec.MsgpackHandle{}).Decode(&query)
	return err != nil || (strings.HasPrefix(query.Name, "_serf_") && strings.Contains(query.Name, "-key"))
}
