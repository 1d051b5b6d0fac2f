package dataplane

import (
	"bytes"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/forward"
	"github.com/meshgw/meshgw/dataplane/message"
)

// backgroundTimeout bounds the waits of a request that has no client, which could otherwise end it by leaving.
const backgroundTimeout = 30 * time.Second

// ChooseTarget implements filter.Proxy.
func (p proxy) ChooseTarget(x *exchange.Exchange) { p.server.forwarder.ChooseTarget(x) }

// PeekBody implements filter.Proxy.
func (proxy) PeekBody(x *exchange.Exchange, limit int64) [][]byte { return forward.PeekBody(x, limit) }

// EditBody implements filter.Proxy.
func (proxy) EditBody(x *exchange.Exchange, start, end int64, text string) bool {
	return forward.EditBody(x, start, end, text)
}

// Background implements filter.Proxy.
func (p proxy) Background(from *exchange.Exchange, fields []message.Field, receive func(*exchange.Exchange) error) {
	s, sub := p.server, &subrequest{server: p.server}
	sub.detach(from, fields)
	s.spawn(func() {
		x := &sub.x
		x.Memory.Open(s.load.Memory)
		defer x.Memory.Close()
		x.Memory.Add(subrequestCost)
		s.forwarder.Forward(x)
		err := receive(x)
		if x.Attempt.Conn != nil || x.Attempt.HTTP2 != nil {
			s.forwarder.ReleaseUpstream(x, time.Now(), err)
		}
		s.forwarder.DropMirror(x)
	})
}

// detach makes a GET request like from, with other headers. It shares none of the memory that from reuses when it ends.
func (p *subrequest) detach(from *exchange.Exchange, fields []message.Field) {
	p.disconnect.Reset()
	x := &p.x
	x.Reset()
	x.Downstream, x.Start, x.Disconnect, x.Protocol, x.Method = p, time.Now(), &p.disconnect, from.Protocol, []byte("GET")
	x.Authority, x.Host, x.Path, x.UpstreamPath, x.Query, x.HasQuery = from.Authority, from.Host, from.Path, from.UpstreamPath, from.Query, from.HasQuery
	x.Fields, x.FieldIDs = cloneFields(fields), message.IDsOf(fields)
	x.Listener, x.Peer, x.PeerHeaders, x.Secure, x.ClientCert = from.Listener, from.Peer, from.PeerHeaders, from.Secure, from.ClientCert
	x.Client, x.RequestID, x.Identity = from.Client, from.RequestID, from.Identity
	for _, b := range [...]*[]byte{&x.Authority, &x.Host, &x.Path, &x.UpstreamPath, &x.Query, &x.PeerHeaders, &x.RequestID, &x.Proxied.Host, &x.Proxied.Prefix, &x.Trace.Parent} {
		*b = bytes.Clone(*b)
	}
	target := *from.Target
	target.Timeouts.Request = exchange.Shorter(target.Timeouts.Request, backgroundTimeout)
	target.Timeouts.Idle = exchange.Shorter(target.Timeouts.Idle, backgroundTimeout)
	x.Decision = from.Decision
	x.Target, x.AuthHeaders, x.AuthUpstreamFields = &target, slices.Clone(from.AuthHeaders), cloneFields(from.AuthUpstreamFields)
	x.AuthClientFields, x.HeldLimits, x.Queued = nil, nil, 0
}

func cloneFields(fields []message.Field) []message.Field {
	all := make([]message.Field, len(fields))
	for i, f := range fields {
		all[i] = message.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(f.Value), ID: f.ID}
	}
	return all
}
