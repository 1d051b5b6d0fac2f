package sim

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/pki"
)

const (
	secureHost = "secure.example"

	// ticketDelay is how long a new ticket key may take to reach all nodes of a healthy mesh.
	ticketDelay = 3 * time.Second
)

// A visit is a TLS connection to one node.
type visit struct {
	node         int
	began, ended time.Time
	resumed      bool
}

func (v *visit) String() string {
	return fmt.Sprintf("a TLS handshake with n%d was a full handshake", v.node+1)
}

// resumptionRule checks that a TLS session resumes at any node. Each client begins a session at one node, and returns
// to a random node some seconds later.
func resumptionRule(tr *traffic, r *rand.Rand) rule {
	return rule{start: func() {
		tr.repeat(r, 2*time.Second, func(r *rand.Rand) {
			own := rand.New(rand.NewPCG(r.Uint64(), 0))
			tr.clients.Go(func() { tr.visitTwice(own) })
		})
	}}
}

func (tr *traffic) visitTwice(r *rand.Rand) {
	client := &tls.Config{
		ServerName:         secureHost,
		RootCAs:            tr.identity.Pool(),
		CurvePreferences:   []tls.CurveID{tls.X25519},
		ClientSessionCache: tls.NewLRUClientSessionCache(1),
	}
	first, ok := tr.visit(r, client)
	if !ok || !tr.wait(ticketDelay+time.Duration(r.Int64N(int64(30*time.Second)))) {
		return
	}
	second, ok := tr.visit(r, client)
	if ok && tr.judges("resumption", second.began, when(!tr.mustResume(first, second), recentFault)) && !second.resumed {
		tr.broken("resumption", second, "the client had a session of n%d that was %v old", first.node+1, second.began.Sub(first.ended))
	}
}

// mustResume reports whether the node of the second visit must have the ticket key of the first visit. A node keeps
// the keys for as long as its process runs, and a node that starts fetches them from a running node.
func (tr *traffic) mustResume(first, second *visit) bool {
	keepsKeys := func(t *truth) bool { return t.nodes[second.node] == nodeServing || t.nodes[second.node] == nodePaused }
	if tr.model.always(first.began, second.ended, keepsKeys) {
		return first.node == second.node || tr.wasHealthy(first.began, first.ended.Add(ticketDelay))
	}
	anyServes := func(t *truth) bool { return slices.Contains(t.nodes, nodeServing) }
	return tr.wasHealthy(first.began, second.ended) && tr.model.always(first.began, second.ended, anyServes)
}

// visit sends a request over a new TLS connection to a random node. It returns false if there was no response.
func (tr *traffic) visit(r *rand.Rand, client *tls.Config) (*visit, bool) {
	node, ok := tr.servingNode(r)
	if !ok {
		return nil, false
	}
	v := &visit{node: node, began: time.Now()}
	deadline := v.began.Add(5 * time.Second)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	plain, err := tr.operator.Dial(ctx, net.JoinHostPort(tr.shape.nodes[node].ip, httpsPort))
	if err != nil {
		return nil, false
	}
	defer func() { _ = plain.Close() }()
	if err := plain.SetDeadline(deadline); err != nil {
		return nil, false
	}
	c := tls.Client(plain, client)
	if _, err := io.WriteString(c, "GET /no-route HTTP/1.1\r\nHost: "+secureHost+"\r\nConnection: close\r\n\r\n"); err != nil {
		return nil, false
	}
	if _, err := c.Read(make([]byte, 1)); err != nil { // the ticket precedes the response
		return nil, false
	}
	v.ended = time.Now()
	v.resumed = c.ConnectionState().DidResume
	return v, true
}

// useCertificate gives all nodes the same certificate for secureHost.
func (tr *traffic) useCertificate() {
	tr.identity = pki.ForHosts(tr.t, secureHost)
	file := filepath.Join(tr.dir, "secure.pem")
	if err := os.WriteFile(file, slices.Concat(tr.identity.CertPEM(), tr.identity.KeyPEM()), 0o600); err != nil {
		tr.t.Fatal(err)
	}
	tr.certificate = &settings.Certificate{Cert: file, Key: file}
}
