package certificates

import (
	"context"
	"crypto/x509"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/nameserver"
	"github.com/meshgw/meshgw/routetable"
)

// ChallengeService is called by other nodes: it takes a challenge of an ACME authority and returns
// the answer, if this node has it.
const ChallengeService = "acme"

// Gossip carries the certificates to other nodes, and encrypts their files.
type Gossip interface {
	members.Transport
	Keyring
}

// Coordinator connects the certificates that nodes get by ACME with the mesh.
type Coordinator struct {
	self      *local.Node
	Automatic *Automatic // nil if no name gets a certificate by ACME
	mesh      Gossip
	members   *members.List
}

// NewCoordinator prepares the certificates, if the settings ask for any. files returns the certificates that
// are read from files.
func NewCoordinator(
	self *local.Node,
	members *members.List,
	files func() []*x509.Certificate,
) (t *Coordinator, err error) {
	t = &Coordinator{self: self, members: members}
	if len(self.Config.Listen.Automatic) > 0 {
		t.Automatic, err = New(&self.Config, self.Build, self.Now, files, self.Log)
	}
	return t, err
}

// SharedAuthority returns the ACME directory if the nodes share its certificates, and otherwise the empty string.
func (t *Coordinator) SharedAuthority() string {
	if !t.IsShared() {
		return ""
	}
	return t.self.Config.ACME.Directory
}

// IsShared reports whether the nodes share automatic certificates.
func (t *Coordinator) IsShared() bool { return t.Automatic != nil && t.self.HasKeyring() }

// Open loads the certificates of earlier runs. mesh must have read its keyring. serves reports whether this
// node accepts requests, without which the authority could not reach it. txt publishes the records of --acme-dns mesh.
func (t *Coordinator) Open(mesh Gossip, serves func() bool, txt *nameserver.Publisher) {
	t.mesh = mesh
	if t.Automatic == nil {
		return
	}
	others := Mesh{
		Nodes:     t.orderingNodes,
		Absent:    t.failedNodes,
		Ask:       t.askChallenge,
		Ready:     serves,
		AddTXT:    txt.Add,
		RemoveTXT: txt.Remove,
	}
	if t.IsShared() {
		records := mesh.Synced(StateName)
		nodes := mesh.Synced(members.StateName)
		alone := members.IsAlone(t.self)
		others.Ready = func() bool {
			if !serves() {
				return false
			}
			isSynced := loop.IsClosed(records) && loop.IsClosed(nodes)
			return alone || isSynced || t.self.Now().Sub(t.self.Started) >= issuance.Takeover
		}
		others.Push = func() { mesh.Push(StateName) }
	}
	t.Automatic.Connect(others)
	t.Automatic.Open(t.self.Dir, mesh)
}

// GetsCertificate reports whether a certificate is ordered for a host, in advance or at its first handshake.
func (t *Coordinator) GetsCertificate(host string) bool {
	return t.Automatic != nil && t.Automatic.covers(host)
}

// OrdersAtHandshake reports whether a host's certificate is ordered only when a client connects with TLS.
func (t *Coordinator) OrdersAtHandshake(host string) bool {
	if t.Automatic == nil {
		return false
	}
	n := t.Automatic.names.Load()
	name := normalName(host)
	return !n.wants(name) && n.askURL(name) != ""
}

// SetTable passes on which hosts the route table has.
func (t *Coordinator) SetTable(table *routetable.Table) {
	if t.Automatic != nil {
		t.Automatic.SetTable(table)
	}
}

// AskThrough sets the transport for the tls_ask URLs of the routes.
func (t *Coordinator) AskThrough(transport http.RoundTripper) {
	if t.Automatic != nil {
		t.Automatic.AskThrough(transport)
	}
}

// Retry orders missing certificates again: the operator may have removed the cause.
func (t *Coordinator) Retry() {
	if t.Automatic != nil {
		t.Automatic.Retry()
	}
}

// MembersChanged has the nodes divide the orders among themselves again.
func (t *Coordinator) MembersChanged() {
	if t.Automatic != nil {
		t.Automatic.Wake()
	}
}

// ServeChallenge answers a call of ChallengeService.
func (t *Coordinator) ServeChallenge(question []byte) ([]byte, error) {
	if t.Automatic == nil {
		return nil, nil
	}
	return t.Automatic.ServeChallenge(question)
}

// orderingNodes returns the names of the nodes that order certificates from the same authority
// and are alive or have been absent for a short time, sorted, and how many are absent.
func (t *Coordinator) orderingNodes() (names []string, absent int) {
	names = []string{t.self.Config.Node.Name}
	for _, info := range t.members.All() {
		m := info.Member
		if m.Self || info.Report.Authority != t.self.Config.ACME.Directory {
			continue
		}
		switch {
		case m.Status == api.MemberFailed && time.Since(m.Failed) < issuance.Takeover:
			absent++
		case m.Status != api.MemberAlive:
			continue
		}
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names, absent
}

// failedNodes returns the names of the nodes that have failed.
func (t *Coordinator) failedNodes() (names []string) {
	for _, m := range t.mesh.Members() {
		if m.Status == api.MemberFailed {
			names = append(names, m.Name)
		}
	}
	return names
}

// askChallenge calls all other live nodes and returns the first answer to a challenge; empty if
// no node has it.
func (t *Coordinator) askChallenge(ctx context.Context, question string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan string)
	asked := 0
	for _, m := range t.mesh.Members() {
		if m.Self || !m.Node || m.Status != api.MemberAlive {
			continue
		}
		asked++
		go func() {
			// If this node does not answer, another node may have the challenge.
			answer, _ := t.mesh.Call(ctx, m.Name, ChallengeService, []byte(question))
			select {
			case answers <- string(answer):
			case <-ctx.Done():
			}
		}()
	}
	for range asked {
		select {
		case answer := <-answers:
			if answer != "" {
				return answer
			}
		case <-ctx.Done():
			return ""
		}
	}
	return ""
}

// Status sums up the automatic certificates; nil if there are none.
func (t *Coordinator) Status() *api.Certificates {
	if t.Automatic == nil {
		return nil
	}
	return t.Automatic.Status()
}
