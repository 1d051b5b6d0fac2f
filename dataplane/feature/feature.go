// Package feature is the contract between a node and its features. A feature is a directory below
// this one whose constructor returns a [Feature]. README.md explains how to add one.
//
// A request meets the features in this order:
//
//  1. Feature.Intercept, before a route is matched;
//  2. the route's AuthMethod, among its other methods of authentication;
//  3. Filter.Request of each filter, after the limits;
//  4. Hook.Response in reverse order, after the request was forwarded;
//  5. Feature.ErrorBody, if the gateway responds with an error of its own;
//  6. Hook.Finish in reverse order, after the last byte of the response.
//
// All of this happens at the gateway that the client is connected to. A request that arrives over a
// mesh link meets no feature.
//
// A panic in a feature ends the process, like a panic in any other step of a request. A feature that runs
// code from users has to contain the failures of that code itself.
//
// # Canary rollouts
//
// A feature does nothing for a canary rollout. The data plane counts every response that a client gets, including the
// responses and rejections of features. It compares latency only between responses that an upstream has delivered,
// so a feature that answers from memory does not make one route table look faster. Only a rejection with the code
// problem.Maintenance is not counted, because it does not depend on the route table.
//
// # Response hooks
//
// Hook.Response sees only the last attempt, and is not called if the client has left. It also sees responses
// without a body: 101, 204, 304 and the response to HEAD. A hook may reject the request by x.Result.Reject,
// which skips the remaining hooks.
//
// A wrapper of x.Attempt.Body must keep the length of the body if that is known, and a hook must not change
// x.Attempt.Response.Length, because the upstream's response is read by it. To change the length, return a
// Response whose Stream reads x.Attempt.Body. A body that does not have its declared length is cut off,
// and Finish gets an error. A body of known length may not be read up to io.EOF, so use the error of Finish
// to learn whether the body was complete.
package feature

import (
	"net/netip"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/routetable"
)

// Feature lists what a feature adds to a node. Only Name is required. A feature lives as long as
// the node, and all of its functions must be safe for concurrent use.
type Feature struct {
	// Part has the name, and what a feature adds like any other part of a node: states, services, admin calls,
	// background work, metrics and findings.
	part.Part

	// Build returns the filter of a rule, or nil if the rule does not use the feature. The rule's
	// Spec has the feature's configuration. If Build fails, the route responds with 503 and the
	// error's text.
	//
	// Build runs at the latest during the first request to a rule. Its result, even an error, is used
	// until the table changes. Build must not block, and its result may be discarded. Keep state in the
	// feature, and do slow work in Prepare.
	// During a trial, a route can have two rules with the same name.
	Build func(rule *routetable.CompiledRoute) (Filter, error)

	// BuildAuth is like Build, for one element of the rule's auth. It returns nil if the element is
	// another method of authentication.
	BuildAuth func(rule *routetable.CompiledRoute, method *routetable.Auth) (AuthMethod, error)

	// Intercept sees every request of a client that is neither banned nor denied by the table's access
	// list. The request has no rule yet. Intercept may respond or reject like Filter.Request. It must
	// not allocate for a request that it lets pass.
	//
	// A rejection gets the CORS headers of the route that would have matched, and that route still answers preflights.
	Intercept func(x *exchange.Exchange) *Response

	// Explain tells `routes explain` what Intercept does with a request for a canonical host and path. It returns
	// the empty string if the request passes. client is invalid if the query does not name the client.
	Explain func(host, path []byte, client netip.Addr) string

	// Diverts reports whether Intercept now takes requests from a rule because an operator has asked for it. The
	// doctor does not judge the traffic of such a rule. rule is nil for the requests without a route, which include
	// the intercepted requests.
	Diverts func(rule *routetable.CompiledRoute) bool

	// ErrorBody is called before the gateway sends an error of its own, which is x.Result.Problem. A result
	// other than nil supplies the status, body and content headers, and must have no Stream. x.Rule may be
	// nil. ErrorBody may block, and is not called for gRPC or if an auth service has made the response.
	ErrorBody func(x *exchange.Exchange) *Response

	// ReadPage implements Proxy.ReadPage. Only the feature that serves files sets it.
	ReadPage func(x *exchange.Exchange, page *routetable.CompiledPage) *Response

	// Prepare is called before the data plane serves a table, and one call at a time. onTrial is nil unless
	// a trial is running. Prepare loads what is new and drops what is unused, but requests to the old
	// table may still be in progress. The change waits until Prepare returns.
	Prepare func(table, onTrial *routetable.Table)

	// Lacks returns what this node lacks to serve the rules, such as a file. It is called before a change
	// is applied, and a mistake that is not a warning refuses the change. It must not use Host.Proxy.
	Lacks func(rules []*routetable.CompiledRoute) []api.Mistake

	// Missing returns why a rule of the table in use does not work on this node now, or the empty string. The
	// status and the doctor show the reason. Missing must not block.
	Missing func(rule *routetable.CompiledRoute) string

	// Problems describes recent failures in spite of which the routes are served, such as a failed call to another
	// service. The status and the doctor show them. Problems must not block.
	Problems func() []string

	// Logouts grows after a login may have ended, so that the running exchanges are checked again. Only the feature
	// whose AuthMethod sets x.Login has it.
	Logouts *atomic.Uint64

	// Status returns the JSON value of features.NAME in /v1/status, or nil if there is nothing to show.
	// meshgw status prints it on one line, so keep it short. Users with a read-only token can see it.
	Status func() any
}

// Service answers a call from a node of the mesh.
type Service = part.Service
