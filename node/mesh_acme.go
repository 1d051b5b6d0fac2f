package node

import (
	"context"
	"crypto/x509"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/nameserver"
	"github.com/meshgw/meshgw/routetable"
)

// acmeService is called by other nodes: it takes a challenge of an ACME authority and returns
// the answer, if this node has it.
const acmeService = "acme"

// automaticTLS connects the certificates that nodes get by ACME with the mesh.
type automaticTLS struct {
	self         *localNode
	certificates *certificates.Automatic // nil if no name gets a certificate by ACME
	mesh         *gossip.Mesh
	members      *members.List
}

// newAutomaticTLS prepares the certificates, if the settings ask for any. files returns the certificates that
// are read from files.
func newAutomaticTLS(
	self *localNode,
	members *members.List,
	files func() []*x509.Certificate,
) (t *automaticTLS, err error) {
	t = &automaticTLS{self: self, members: members}
	if len(self.Config.Listen.Automatic) > 0 {
		t.certificates, err = certificates.New(&self.Config, self.Build, self.Now, files, self.Log)
	}
	return t, err
}

// sharedAuthority returns the ACME directory if the nodes share its certificates, and otherwise the empty string.
func (t *automaticTLS) sharedAuthority() string {
	if !t.isShared() {
		return ""
	}
	return t.self.Config.ACME.Directory
}

// isShared reports whether the nodes share automatic certificates.
func (t *automaticTLS) isShared() bool { return t.certificates != nil && t.self.encryptsGossip() }

// open loads the certificates of earlier runs. mesh must have read its keyring. serves reports whether this
// node accepts requests, without which the authority could not reach it. txt publishes the records of --acme-dns mesh.
func (t *automaticTLS) open(mesh *gossip.Mesh, serves func() bool, txt *nameserver.Publisher) {
	t.mesh = mesh
	if t.certificates == nil {
		return
	}
	others := certificates.Mesh{
		Nodes:     t.orderingNodes,
		Absent:    t.failedNodes,
		Ask:       t.askChallenge,
		Ready:     serves,
		AddTXT:    txt.Add,
		RemoveTXT: txt.Remove,
	}
	if t.isShared() {
		records := mesh.Synced(certificatesState)
		nodes := mesh.Synced(nodesState)
		alone := t.self.isAlone()
		others.Ready = func() bool {
			if !serves() {
				return false
			}
			isSynced := isClosed(records) && isClosed(nodes)
			return alone || isSynced || t.self.Now().Sub(t.self.Started) >= issuance.Takeover
		}
		others.Push = func() { mesh.Push(certificatesState) }
	}
	t.certificates.Connect(others)
	t.certificates.Open(t.self.Dir, mesh)
}

// setRoutes passes on which hosts the route table has.
func (t *automaticTLS) setRoutes(table *routetable.Table) {
	if t.certificates != nil {
		t.certificates.SetTable(table)
	}
}

// askThrough sets the transport for the tls_ask URLs of the routes.
func (t *automaticTLS) askThrough(transport http.RoundTripper) {
	if t.certificates != nil {
		t.certificates.AskThrough(transport)
	}
}

// retry orders missing certificates again: the operator may have removed the cause.
func (t *automaticTLS) retry() {
	if t.certificates != nil {
		t.certificates.Retry()
	}
}

// membersChanged has the nodes divide the orders among themselves again.
func (t *automaticTLS) membersChanged() {
	if t.certificates != nil {
		t.certificates.Wake()
	}
}

func (t *automaticTLS) serveChallenge(question []byte) ([]byte, error) {
	if t.certificates == nil {
		return nil, nil
	}
	return t.certificates.ServeChallenge(question)
}

// orderingNodes returns the names of the nodes that order certificates from the same authority
// and are alive or have been absent for a short time, sorted, and how many are absent.
func (t *automaticTLS) orderingNodes() (names []string, absent int) {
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
func (t *automaticTLS) failedNodes() (names []string) {
	for _, m := range t.mesh.Members() {
		if m.Status == api.MemberFailed {
			names = append(names, m.Name)
		}
	}
	return names
}

// askChallenge calls all other live nodes and returns the first answer to a challenge; empty if
// no node has it.
func (t *automaticTLS) askChallenge(ctx context.Context, question string) string {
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
			answer, _ := t.mesh.Call(ctx, m.Name, acmeService, []byte(question))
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

// status sums up the automatic certificates; nil if there are none.
func (t *automaticTLS) status() *api.Certificates {
	if t.certificates == nil {
		return nil
	}
	return t.certificates.Status()
}
