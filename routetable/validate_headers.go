package routetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// responseHeaders checks a route's own response_headers, which are the only header changes that can have conditions.
func (v *validator) responseHeaders(r *Route) {
	const at = "response_headers"
	ops := r.ResponseHeaders
	if ops != nil {
		v.headerChanges(at, ops, responseHeaderVariables())
		v.headerTemplates(at+".set_if_absent", ops.SetIfAbsent, responseHeaderVariables())
		v.keepsEncoding(at+".set_if_absent", slices.Sorted(maps.Keys(ops.SetIfAbsent)))
		v.statusHeaders(at+".by_status", ops.ByStatus)
	}
	v.cacheableErrors(r)
}

func (v *validator) statusHeaders(list string, blocks []StatusHeaders) {
	if !v.Bounded(list, len(blocks)) {
		return
	}
	for i := range blocks {
		block := &blocks[i]
		at := check.Element(list, i)
		if len(block.Statuses) == 0 {
			v.errorf(at+".statuses", "expected at least one status, such as 2xx")
		}
		v.statuses(at+".statuses", block.Statuses)
		v.headerChanges(at, block.ops(), responseHeaderVariables())
		v.keepsEncoding(at+".set", slices.Sorted(maps.Keys(block.Set)))
		v.keepsEncoding(at+".add", slices.Sorted(maps.Keys(block.Add)))
		v.keepsEncoding(at+".remove", block.Remove)
	}
}

// keepsEncoding rejects Content-Encoding among the names of a conditional change. Whether a route compresses is decided
// for all its responses together.
func (v *validator) keepsEncoding(field string, names []string) {
	if slices.Contains(lowerCased(names), "content-encoding") {
		v.errorf(
			field,
			"content-encoding can be changed only for all responses: use set, add or remove of response_headers",
		)
	}
}

func (v *validator) headerOps(at string, ops *HeaderOps) {
	switch {
	case ops == nil:
	case strings.HasSuffix(at, "request_headers"):
		v.headerOpsWith(at, ops, requestHeaderVariables())
	default:
		v.headerOpsWith(at, ops, responseHeaderVariables())
	}
}

// headerOpsWith checks header changes that cannot have conditions. ops may be nil.
func (v *validator) headerOpsWith(at string, ops *HeaderOps, variables []string) {
	if ops == nil {
		return
	}
	const misplaced = "only the response_headers of the route itself can have this key"
	if len(ops.ByStatus) > 0 {
		v.errorf(at+".by_status", misplaced)
	}
	if len(ops.SetIfAbsent) > 0 {
		v.errorf(at+".set_if_absent", misplaced)
	}
	v.headerChanges(at, ops, variables)
}

// headerChanges checks the keys set, add and remove.
func (v *validator) headerChanges(at string, ops *HeaderOps, variables []string) {
	v.headerTemplates(at+".set", ops.Set, variables)
	v.headerTemplates(at+".add", ops.Add, variables)
	for field, name := range v.Each(at+".remove", ops.Remove) {
		v.changeableHeader(field, name)
		v.foreignHeaderName(field, name)
	}
}

// headerTemplates checks headers whose values can have placeholders.
func (v *validator) headerTemplates(at string, values map[string]string, variables []string) {
	v.headerValues(at, values, func(field, name, value string) {
		if strings.Contains(at, "request_headers.") && strings.EqualFold(name, "expect") {
			v.errorf(
				field,
				"cannot be set: only the client can wait for 100 Continue. With remove: [expect] the gateway sends it",
			)
		}
		v.changeableHeader(field, name)
		v.placeholders(field, value, variables)
		v.foreignVariables(field, value, variables)
	})
}

// changeableHeader rejects headers that only the gateway may set, such as those that frame the
// message.
func (v *validator) changeableHeader(field, name string) {
	switch strings.ToLower(name) {
	case "host":
		v.errorf(field, "the Host header is set by rewrite.host")
	case "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
		"content-length":
		v.errorf(field, "%s cannot be changed: the gateway sets it itself", strings.ToLower(name))
	case "x-meshgw-link":
		v.errorf(field, "x-meshgw-link cannot be changed: only gateways send it to each other")
	default:
		v.HeaderName(field, name)
	}
}

// headerValues checks headers that the gateway sends. check has what else must hold for each.
func (v *validator) headerValues(at string, values map[string]string, check func(field, name, value string)) {
	if !v.Bounded(at, len(values)) {
		return
	}
	seen := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		field := at + "." + name
		lower := strings.ToLower(name)
		check(field, name, values[name])
		v.HeaderValue(field, values[name])
		if seen[lower] {
			v.errorf(field, "duplicate header %s: names differ only in upper and lower case", name)
		}
		seen[lower] = true
	}
}
