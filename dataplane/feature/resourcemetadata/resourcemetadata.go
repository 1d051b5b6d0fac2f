// Package resourcemetadata serves the documents of routes with resource_metadata (RFC 9728). An OAuth client reads
// such a document to learn where it gets a token, so the request needs no credentials and reaches no route.
package resourcemetadata

import (
	"net/http"
	"net/netip"
	"sync/atomic"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

const allowedMethods = "GET, HEAD, OPTIONS"

type publisher struct {
	inUse atomic.Pointer[documents]
}

// New returns the feature.
func New(*feature.Host) feature.Feature {
	f := new(publisher)
	f.inUse.Store(new(documents))
	return feature.Feature{
		Name:      "resource_metadata",
		Prepare:   f.prepare,
		Intercept: f.intercept,
		Explain:   f.explain,
	}
}

// prepare lets a table on trial add documents, but not change those that all other clients read.
func (f *publisher) prepare(table, onTrial *routetable.Table) {
	all := documentsOf(table)
	if onTrial != nil {
		for path, more := range documentsOf(onTrial) {
			all[path] = append(all[path], more...)
		}
	}
	f.inUse.Store(&all)
}

func (f *publisher) intercept(x *exchange.Exchange) *feature.Response {
	candidates := (*f.inUse.Load())[string(x.Path)]
	if len(candidates) == 0 {
		return nil
	}
	d := choose(candidates, x.PublicHost(x.Host), x.PublicPort())
	if d == nil {
		return nil
	}
	switch string(x.Method) {
	case http.MethodGet, http.MethodHead:
		return d.response
	case http.MethodOptions: // clients in browsers send their own headers, such as MCP-Protocol-Version
		fields := message.Append(openToAllOrigins(), "access-control-allow-headers", []byte("*"))
		fields = message.Append(fields, "allow", []byte(allowedMethods))
		return &feature.Response{Status: http.StatusNoContent, Fields: fields}
	}
	x.Result.Reject(problem.Error{
		Code:   problem.BadRequest,
		Status: http.StatusMethodNotAllowed,
		Detail: "This path only accepts " + allowedMethods + ".",
		Fields: message.Append(nil, "allow", []byte(allowedMethods)),
	})
	return nil
}

func (f *publisher) explain(host, path []byte, _ netip.Addr) string {
	d := choose((*f.inUse.Load())[string(path)], host, 0)
	if d == nil {
		return ""
	}
	return "the request reaches no route, because the gateway serves the resource_metadata of " + d.Resource + " itself"
}

func openToAllOrigins() []message.Field {
	return message.Append(nil, "access-control-allow-origin", []byte("*"))
}
