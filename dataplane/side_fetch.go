package dataplane

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// Bounds of Fetch. The body is held in memory, and a client waits for it.
const (
	maxFetched   = 1 << 20
	fetchTimeout = 5 * time.Second
)

var errFetchBounds = errors.New("the response is too large or too slow")

// AppendText implements feature.Proxy.
func (p proxy) AppendText(b []byte, x *exchange.Exchange, text []routetable.Part) []byte {
	return p.server.headers.AppendParts(b, x, text)
}

// AppendRewritten implements feature.Proxy.
func (p proxy) AppendRewritten(b []byte, x *exchange.Exchange) []byte {
	origin := p.server.headers.Origin(x)
	return x.Route.AppendTarget(x.Route.AppendHost(b, origin), origin)
}

// Fetch implements feature.Proxy.
func (p proxy) Fetch(from *exchange.Exchange, upstream string, edit *routetable.HeaderEdit) *feature.Response {
	u := from.Table.UpstreamByName[upstream]
	if u == nil || u.Protocol == routetable.TCP || p.server.access.HasUnknownRegions(from) {
		return nil
	}
	if spec := from.Route.Spec; spec != nil && spec.Team != "" && from.Target == nil {
		return nil // a team's upstream gets nothing of a request that may not have passed the guards of its area
	}
	if !from.Authenticated { // the request was rejected by its authentication or earlier, so no credential is verified
		from.AuthHeaders = slices.Concat(from.Route.Auth.WithheldHeaders, credentials.Headers(from.Route.CompiledRoute))
	}
	from.AuthHeaders = slices.Concat(from.AuthHeaders, from.Table.IdentityHeaders(from.Route.CompiledRoute, upstream))
	fields, _ := p.server.inheritedFields(from)
	fields = slices.DeleteFunc(fields, func(f message.Field) bool { return isWithheld(from.Route, &f) })
	sub := p.server.derive(from, stageIdentified, fields)
	sub.setTarget("/")
	x := &sub.x
	rule := *u.ForwardedRule
	target := *u.ForwardedRule.Targets[0]
	rule.CompiledRoute = &routetable.CompiledRoute{Name: from.Route.Name, RequestHeaders: p.expand(from, edit)}
	target.Timeouts.Request = exchange.Shorter(target.Timeouts.Request, fetchTimeout)
	target.Timeouts.Idle = fetchTimeout
	x.Route = &rule
	x.Target = &target
	if u.RestartWait > 0 {
		x.Attempt.StartBy = time.Now() // a client that already has an error must not wait for a restart
	}
	x.ReplacedHeaders = live.ReplacedGatewayHeaders(rule.RequestHeaders)

	var response *feature.Response
	sub.forward(func(x *exchange.Exchange) (err error) {
		if x.Result.Problem == nil {
			response, err = readFetched(x)
		}
		return err
	})
	return response
}

// isWithheld reports whether the route sets or removes a request header for any of its upstreams. The route's services
// rely on never seeing the client's value of such a header.
func isWithheld(rule *live.Route, f *message.Field) bool {
	return live.IsWithheld(rule.RequestHeaders, f) || slices.ContainsFunc(rule.Targets, func(t *live.Target) bool {
		return t.Rule != nil && live.IsWithheld(t.Rule.RequestHeaders, f)
	})
}

// expand returns edit with the values of its placeholders for x.
func (p proxy) expand(x *exchange.Exchange, edit *routetable.HeaderEdit) *routetable.HeaderEdit {
	if edit == nil {
		return nil
	}
	out := &routetable.HeaderEdit{
		Set:     slices.Clone(edit.Set),
		Add:     slices.Clone(edit.Add),
		Remove:  edit.Remove,
		Aliases: edit.Aliases,
	}
	for _, fields := range [][]routetable.Field{out.Set, out.Add} {
		for i := range fields {
			if f := &fields[i]; f.Parts != nil {
				f.Value = string(p.AppendText(nil, x, f.Parts))
				f.Parts = nil
			}
		}
	}
	return out
}

// readFetched copies the response of an endpoint. It returns nil for an error of another gateway.
func readFetched(x *exchange.Exchange) (*feature.Response, error) {
	if x.IsErrorOfGateway() {
		return nil, nil // the connection is in order
	}
	r := &feature.Response{Status: x.Attempt.Response.Status, Fields: cloneFields(x.Attempt.Response.Fields)}
	if body, ok := x.Attempt.Body.Whole(); ok {
		r.Body = slices.Clone(body)
		return r, nil
	}
	for len(r.Body) <= maxFetched && time.Since(x.Start) < fetchTimeout {
		piece, err := x.Attempt.Body.Next()
		if errors.Is(err, io.EOF) {
			return r, nil
		}
		if err != nil {
			return nil, &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		}
		r.Body = append(r.Body, piece...)
	}
	return nil, errFetchBounds
}
