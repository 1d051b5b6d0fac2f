// Package gather is the route action gather: it responds with one JSON object that holds the responses
// to several paths of the same host. The parts are subrequests, so each part gets the upstream,
// authentication and limits of the route that matches its path.
package gather

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// New returns the feature.
func New(host *feature.Host) feature.Feature {
	return feature.Feature{
		Name: "gather",
		Build: func(rule *routetable.CompiledRoute) (feature.Filter, error) {
			if rule.Gather == nil {
				return nil, nil
			}
			return &gatherer{proxy: host.Proxy, parts: rule.Gather, targets: rule.GatherTargets()}, nil
		},
	}
}

// gatherer is the filter of one route.
type gatherer struct {
	proxy   feature.Proxy
	parts   []routetable.GatheredPart
	targets func(path []byte) ([]string, bool)
}

// Request implements feature.Filter.
func (g *gatherer) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	responses, ok := g.fetch(x)
	if !ok {
		return nil, nil
	}
	body, ok := assemble(x, responses)
	if !ok {
		return nil, nil
	}
	return &feature.Response{Status: 200, Fields: fieldsOf(x, responses), Body: body}, nil
}

// fetch returns the responses of all parts. It returns false if it has rejected the request, as when a
// required part has failed.
func (g *gatherer) fetch(x *exchange.Exchange) ([]Response, bool) {
	if g.proxy.IsSubrequest(x) {
		return nil, x.Result.Reject(problem.Error{
			Code:   problem.ForwardLoop,
			Detail: "A part of a gathered response cannot be gathered itself.",
		})
	}
	if string(x.Method) != "GET" && !x.IsHead() {
		allowed := message.Append(nil, "allow", []byte("GET, HEAD"))
		return nil, x.Result.Reject(problem.Error{
			Code:   problem.BadRequest,
			Status: 405,
			Detail: "The route gathers responses: only GET and HEAD are allowed.",
			Fields: allowed,
		})
	}
	targets, ok := g.targets(x.UpstreamPath)
	if !ok {
		return nil, x.Result.Reject(problem.Error{
			Code:   problem.BadRequest,
			Detail: "The path does not lead to valid paths for the parts of the response.",
		})
	}
	responses := make([]Response, len(g.parts))
	requests := make([]feature.Subrequest, len(g.parts))
	for i, part := range g.parts {
		responses[i].Name = part.Name
		requests[i] = feature.Subrequest{
			Target: targets[i],
			Receive: func(sub *exchange.Exchange, r *exchange.Response) error {
				return responses[i].receive(x, sub, r)
			},
		}
	}
	if !g.proxy.Subrequests(x, requests) {
		return nil, false
	}
	if slices.ContainsFunc(responses, func(r Response) bool { return r.outOfMemory }) {
		return nil, feature.RejectOutOfMemory(x)
	}
	for i := range responses {
		if r := &responses[i]; g.parts[i].Required && !r.IsSuccess() {
			detail := fmt.Sprintf("The required part %s of the response failed with status %d.", r.Name, r.Status)
			return nil, x.Result.Reject(problem.Error{Code: problem.UpstreamReset, Detail: detail})
		}
	}
	return responses, true
}

// fieldsOf returns the headers of a gathered response.
func fieldsOf(x *exchange.Exchange, responses []Response) []message.Field {
	fields := message.Append(nil, "content-type", []byte("application/json"))
	_, authorizations := message.Named(x.Fields, "authorization")
	if value := CacheControl(responses, authorizations > 0, time.Now()); value != "" {
		fields = message.Append(fields, "cache-control", []byte(value))
	}
	if value := Vary(responses); value != "" {
		fields = message.Append(fields, "vary", []byte(value))
	}
	return fields
}
