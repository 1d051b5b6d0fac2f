// Package filter is the contract between a node and its features. A feature is a directory below
// internal/features whose constructor returns a [Feature]. CONTRIBUTING.md explains how to add one.
//
// A request meets the features in this order:
//
//  1. Feature.Intercept, before a route is matched;
//  2. the route's AuthMethod, among its other methods of authentication;
//  3. Filter.Request of each filter, after the limits;
//  4. Hook.Response in reverse order, after the request was forwarded;
//  5. Hook.Finish in reverse order, after the last byte of the response.
//
// All of this happens at the gateway that the client is connected to. A request that arrives over a
// mesh link meets no feature.
package filter

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/routetable"
)

// Feature lists what a feature adds to a node. Only Name is required. A feature lives as long as
// the node, and all of its functions must be safe for concurrent use.
type Feature struct {
	// Name identifies the feature in the status and in the admin API.
	Name string

	// Build returns the filter of a rule, or nil if the rule does not use the feature. The rule's
	// Spec has the feature's configuration. If Build fails, the route responds with 503 and the
	// error's text.
	//
	// Build runs during the first request to a rule, and again after every change of the table. It
	// must not block, and its result may be discarded. Keep state in the feature, and do slow work in
	// Prepare. During a trial, a route can have two rules with the same name.
	Build func(rule *routetable.Rule) (Filter, error)

	// BuildAuth is like Build, for one element of the rule's auth. It returns nil if the element is
	// another method of authentication.
	BuildAuth func(rule *routetable.Rule, method *routetable.Auth) (AuthMethod, error)

	// Intercept sees every request of a client that is neither banned nor denied by the table's access
	// list. The request has no rule yet. Intercept may respond or reject like Filter.Request. It must
	// not allocate for a request that it lets pass.
	Intercept func(x *exchange.Exchange) *Response
}
