package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip/hostaddr"
	"github.com/meshgw/meshgw/internal/files"
)

// localAuth authenticates at a node on this machine with the token that the node keeps in a file for local commands.
// The node names the file in its responses, and the file has the node's address. Only the node can listen there, so
// that address identifies the node, whatever its certificate names. The token is sent to no other address.
type localAuth struct {
	next *http.Transport

	needsSecrets bool // see api.SecretsHeader

	node       atomic.Pointer[localNode] // nil until a token is found
	hasReached atomic.Bool               // a request got a response without the token
}

var errNeedsTLS = errors.New("the port seems to need TLS: use https:// and a name that the node's certificate has, " +
	"or run the command with sudo and without a token on the node's machine")

// RoundTrip implements http.RoundTripper.
func (a *localAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := a.roundTrip(r)
	if err == nil && asksForTLS(resp) {
		_ = resp.Body.Close()
		return nil, errNeedsTLS
	}
	return resp, err
}

func (a *localAuth) roundTrip(r *http.Request) (*http.Response, error) {
	// The user's own token needs a certificate with the right name. Another server must not be able to send a call to
	// the local node by a redirect.
	if r.Header.Get("Authorization") != "" || isRedirectedAway(r) {
		return a.next.RoundTrip(r)
	}
	if a.needsSecrets {
		r = r.Clone(r.Context())
		r.Header.Set(api.SecretsHeader, "true")
	}
	used := a.nodeFor(r)
	resp, err := a.send(r, used)
	if err != nil || r.GetBody == nil {
		return resp, err
	}
	found := a.nodeAfter(r, resp, used)
	if found == nil {
		return resp, nil // the response says what else to do
	}
	_ = resp.Body.Close()
	a.node.Store(found)
	again := r.Clone(r.Context())
	if again.Body, err = r.GetBody(); err != nil {
		return nil, err
	}
	return a.send(again, found)
}

// nodeFor returns the local node that r is for, or nil if r is first sent without a token.
func (a *localAuth) nodeFor(r *http.Request) *localNode {
	if node := a.node.Load(); node != nil {
		return node
	}
	if a.hasReached.Load() || a.hasCertificate() || isPlainLoopback(r.URL) {
		return nil
	}
	node := a.probe(r.Context(), r.URL, r.URL.Scheme)
	a.node.Store(node)
	return node
}

// nodeAfter returns the local node to which r should be sent again after resp, or nil. used is the node that got r.
func (a *localAuth) nodeAfter(r *http.Request, resp *http.Response, used *localNode) *localNode {
	isUnauthorized := resp.StatusCode == http.StatusUnauthorized
	switch {
	case isUnauthorized && used != nil: // a node that restarts has a new token
		if found := a.readNode(r.Context(), used.file, r.URL, used.scheme); found != nil && found.token != used.token {
			return found
		}
	case isUnauthorized:
		return a.readNode(r.Context(), resp.Header.Get(api.TokenFileHeader), r.URL, r.URL.Scheme)
	case used == nil && !a.hasCertificate() && asksForTLS(resp):
		return a.probe(r.Context(), r.URL, "https")
	}
	return nil
}

// send sends r to node with its token. If node is nil, it sends r as it is.
func (a *localAuth) send(r *http.Request, node *localNode) (*http.Response, error) {
	r = r.Clone(r.Context())
	if node != nil {
		r.URL.Scheme = node.scheme
		r.Header.Set("Authorization", "Bearer "+node.token)
		return node.transport.RoundTrip(r)
	}
	if r.ContentLength > 0 { // a large file would meet a connection that the node closes
		r.Header.Set("Expect", "100-continue")
	}
	resp, err := a.next.RoundTrip(r)
	if err == nil {
		a.hasReached.Store(true)
	}
	return resp, err
}

// hasCertificate reports whether the user has given a client certificate, which the token must not override.
func (a *localAuth) hasCertificate() bool {
	return a.next.TLSClientConfig != nil && len(a.next.TLSClientConfig.Certificates) > 0
}

// probe asks for the token file if u is an address of this machine. It returns nil if it finds no token for u.
func (a *localAuth) probe(ctx context.Context, u *url.URL, scheme string) *localNode {
	for _, addr := range localAddrs(ctx, u) {
		// The request has no secret, and readNode checks the answer.
		transport := a.transportTo(addr)
		transport.DisableKeepAlives = true
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+u.Host+"/healthz", nil)
		if err != nil {
			return nil
		}
		r.Host = "localhost" // a node refuses other names, which a web page could point at this machine
		resp, err := transport.RoundTrip(r)
		if err != nil {
			continue
		}
		_ = resp.Body.Close()
		if node := a.readNode(ctx, resp.Header.Get(api.TokenFileHeader), u, scheme); node != nil {
			return node
		}
	}
	return nil
}

// localNode is a node on this machine, with its token.
type localNode struct {
	scheme    string
	file      string
	token     string
	transport *http.Transport // connects only to the address in file
}

// readNode reads a file that a response has named. It returns nil unless the file belongs to the node at u.
func (a *localAuth) readNode(ctx context.Context, file string, u *url.URL, scheme string) *localNode {
	const maxSize = 1024
	if filepath.Base(file) != "admin.token" { // the response could name any file
		return nil
	}
	data, err := files.Read(file, maxSize)
	if err != nil {
		return nil
	}
	address, token, _ := strings.Cut(strings.TrimSpace(string(data)), " ")
	listener, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil
	}
	isWildcard := listener.Addr().IsUnspecified()
	if !slices.ContainsFunc(localAddrs(ctx, u), func(asked netip.AddrPort) bool {
		return asked == listener || (isWildcard && asked.Port() == listener.Port())
	}) {
		return nil
	}
	if isWildcard {
		listener = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), listener.Port())
	}
	return &localNode{scheme: scheme, file: file, token: token, transport: a.transportTo(listener)}
}

// transportTo returns a transport that connects only to addr, and accepts a certificate for any name. If the user has
// named a CA, the certificate must still come from that CA.
func (a *localAuth) transportTo(addr netip.AddrPort) *http.Transport {
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}
	if given := a.next.TLSClientConfig; given != nil {
		config.Certificates = given.Certificates
		if given.RootCAs != nil {
			config.VerifyConnection = func(s tls.ConnectionState) error { return verifyIssuer(s, given.RootCAs) }
		}
	}
	return &http.Transport{
		TLSClientConfig: config,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addr.String())
		},
	}
}

func verifyIssuer(s tls.ConnectionState, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range s.PeerCertificates[1:] {
		options.Intermediates.AddCert(certificate)
	}
	if _, err := s.PeerCertificates[0].Verify(options); err != nil {
		return fmt.Errorf("verify the node's certificate: %w", err)
	}
	return nil
}

// localAddrs returns the addresses of u that belong to this machine.
func localAddrs(ctx context.Context, u *url.URL) (all []netip.AddrPort) {
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", cmp.Or(u.Port(), u.Scheme))
	if err != nil {
		return nil
	}
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname()) // the request itself reports an unknown name
	for _, ip := range ips {
		ip = ip.Unmap()
		if ip.IsLoopback() || hostaddr.SourceOf(ip) == ip {
			all = append(all, netip.AddrPortFrom(ip, uint16(port)))
		}
	}
	return all
}

// isPlainLoopback reports whether a node at u would name its token file in the response to any request that needs it.
func isPlainLoopback(u *url.URL) bool {
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "http" && (ip.IsLoopback() || strings.EqualFold(u.Hostname(), "localhost"))
}

// asksForTLS reports whether resp is how Go's server rejects a plain request to a port with TLS.
func asksForTLS(resp *http.Response) bool {
	return resp.TLS == nil && resp.StatusCode == http.StatusBadRequest && !resp.ProtoAtLeast(1, 1)
}
