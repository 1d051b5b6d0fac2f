package dataplane

import (
	"bytes"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/failover"

	"github.com/meshgw/meshgw/routetable"
)

// stage is how far a derived request has come when it begins. It inherits the results of the steps that it skips.
type stage int

const (
	stageReceived   stage = iota // the request passes all steps, like a client's request
	stageIdentified              // it has the client of its parent, and the caller gives it a route
	stageRouted                  // it also has the path, the route and the credentials of its parent
)

// derive returns a GET request with the given headers, which the node makes on behalf of the client of from.
//
// This is the only list of what such a request inherits. It does not get a field of Exchange that is missing here.
// Apart from the headers, it shares no memory with from, so it may outlast from.
func (s *Server) derive(from *exchange.Exchange, at stage, fields []message.Field) *subrequest {
	sub := &subrequest{server: s}
	sub.disconnect.Reset()
	x := &sub.x
	x.Reset()
	x.Downstream = sub
	x.Disconnect = &sub.disconnect
	x.Start = time.Now()
	x.Priority = failover.Normal
	x.Method = []byte("GET")
	x.Fields = fields
	x.FieldIDs = message.IDsOf(fields)

	x.Protocol = from.Protocol
	x.Authority = bytes.Clone(from.Authority)
	x.Host = bytes.Clone(from.Host)
	x.Query = bytes.Clone(from.Query)
	x.HasQuery = from.HasQuery
	x.Listener = from.Listener
	x.Peer = from.Peer
	x.PeerHeaders = bytes.Clone(from.PeerHeaders)
	x.Secure = from.Secure
	x.Regions = from.Regions
	if at == stageReceived {
		x.SNI = from.SNI
		x.QueryKeys = bytes.Clone(from.QueryKeys) // its own route decides whether they count
		x.ClientCert = from.ConnCert              // its own route decides whether the certificate counts
		x.ParentAuth = from.ParentAuth || len(from.Route.Spec.Auth) > 0
		x.Scratch.ParentHeaders = slices.Clone(from.AuthHeaders)
		return sub
	}

	x.Client = from.Client
	x.ClientCert = from.ClientCert
	x.RequestID = bytes.Clone(from.RequestID)
	x.Identity = from.Identity
	x.Proxied.Host = bytes.Clone(from.Proxied.Host)
	x.Proxied.Prefix = bytes.Clone(from.Proxied.Prefix)
	x.Trace = from.Trace.ForSideRequest()
	x.Table = from.Table
	x.Trial = from.Trial
	x.HiddenCookies = from.HiddenCookies
	if at == stageIdentified {
		return sub
	}

	x.Path = bytes.Clone(from.Path)
	x.UpstreamPath = bytes.Clone(from.UpstreamPath)
	x.Route = from.Route
	x.Target = from.Target
	x.MatchedPrefix = from.MatchedPrefix
	x.Priority = from.Priority
	x.Tenant = from.Tenant
	x.APIKey = from.APIKey
	x.QueryKeys = bytes.Clone(from.QueryKeys)
	x.StickyEndpoint = from.StickyEndpoint
	x.SessionHeader = from.SessionHeader
	x.ReplacedHeaders = from.ReplacedHeaders
	x.Claims = from.LastingClaims()
	x.Authenticated = from.Authenticated
	x.AuthHeaders = slices.Clone(from.AuthHeaders)
	x.AuthUpstreamFields = cloneFields(from.AuthUpstreamFields)
	return sub
}

// setTarget sets the path of the request. A query in target replaces the inherited query. The caller has checked target.
func (p *subrequest) setTarget(target string) {
	x := &p.x
	query := x.Query
	hasQuery := x.HasQuery
	_, _, _ = x.SetTarget([]byte(target))
	if !x.HasQuery {
		x.Query = query
		x.HasQuery = hasQuery
	}
}

// keepQueryKeys gives the request the API keys in its parent's query, if a query of its own has replaced that query.
// A parent without auth has not moved them to QueryKeys. As with a header, the request's route decides whether they count.
func (p *subrequest) keepQueryKeys(from *exchange.Exchange) {
	x := &p.x
	table := from.Table.Compiled
	if !table.HasQueryKeys() || bytes.Equal(x.Query, from.Query) {
		return
	}
	_, keys := message.SplitQuery(from.Query, table.IsQueryKey)
	if len(keys) > 0 && len(x.QueryKeys) > 0 {
		x.QueryKeys = append(x.QueryKeys, '&')
	}
	x.QueryKeys = append(x.QueryKeys, keys...)
}

// withholdQueryKeys removes a parameter that one part reads as an API key from the query that the other parts have
// inherited. Their routes would pass it to their services as an ordinary parameter.
func withholdQueryKeys(from *exchange.Exchange, parts []*subrequest) {
	if !from.HasQuery || !from.Table.Compiled.HasQueryKeys() {
		return
	}
	rules := make([]*routetable.CompiledRoute, len(parts))
	for i, part := range parts {
		rules[i] = part.findRule(from)
	}
	for i, part := range parts {
		x := &part.x
		if !bytes.Equal(x.Query, from.Query) {
			continue
		}
		isForeignKey := func(name []byte) bool {
			reads := func(rule *routetable.CompiledRoute) bool { return rule != nil && rule.IsQueryKey(name) }
			return !reads(rules[i]) && slices.ContainsFunc(rules, reads)
		}
		if query, keys := message.SplitQuery(x.Query, isForeignKey); keys != nil {
			x.Query = query
			x.HasQuery = len(query) > 0
		}
	}
}

// findRule returns the rule of the parent's table that matches the request, or nil. The request has not started yet.
func (p *subrequest) findRule(from *exchange.Exchange) *routetable.CompiledRoute {
	x := &p.x
	x.Client = from.Client
	return from.Table.Compiled.RouteBehindRedirect(&routetable.Request{
		Listener: from.Scratch.Match.Listener, // differs from x.Listener if a proxy has ended TLS
		HTTPS:    from.HTTPS,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		Fields:   &x.Scratch.View,
	})
}

// forward sends a request that skips Server.handle to its upstream, and lets receive read the response or the error.
func (p *subrequest) forward(receive func(*exchange.Exchange) error) {
	x := &p.x
	forwarder := &p.server.forwarder
	forwarder.Forward(x)
	err := receive(x)
	if x.Attempt.Conn != nil || x.Attempt.HTTP2 != nil {
		forwarder.ReleaseUpstream(x, time.Now(), err)
	}
	forwarder.DropMirror(x)
}

func cloneFields(fields []message.Field) []message.Field {
	all := make([]message.Field, len(fields))
	for i, f := range fields {
		all[i] = message.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(f.Value), ID: f.ID}
	}
	return all
}
