package routetable

import (
	"slices"
	"strings"
)

// This file checks host_header and credentials, the keys of an upstream that is an external API.

func (u *Upstream) sendsEndpointHost() bool {
	return u.HostHeader == "endpoint" || u.Credentials != nil
}

func (v *validator) outsideUpstream(u *Upstream) {
	v.keyword("host_header", u.HostHeader, "client", "endpoint")
	c := u.Credentials
	if c == nil {
		return
	}
	if u.HostHeader == "client" {
		v.errorf(
			"host_header",
			"cannot be client, because the Host header could lead the credential to another service: remove host_header",
		)
	}
	v.changeableHeader("credentials.header", c.Header)
	v.HeaderValue("credentials.prefix", c.Prefix+"x") // the prefix may end with a space
	if name, ok := strings.CutPrefix(c.Secret, "secret:"); !ok || !IsName(name) {
		// The value is not quoted, because it may be the credential itself.
		v.errorf(
			"credentials.secret",
			"expected secret:NAME. Store the credential with meshgw secret put NAME FILE --origin URL",
		)
	}
}

// outsideRoutes reports the keys of routes that the host_header or the credentials of their upstreams would override.
func (v *validator) outsideRoutes(all Objects) {
	if !slices.ContainsFunc(all.Upstreams, (*Upstream).sendsEndpointHost) {
		return
	}
	upstreams := indexByName(all.Upstreams)
	for i, r := range all.Routes {
		for _, name := range r.upstreams() {
			u := upstreams[name]
			if u == nil || !u.sendsEndpointHost() {
				continue
			}
			v.at("routes", i, r)
			if r.Rewrite != nil && r.Rewrite.Host != "" {
				v.crossErrorf(
					"rewrite.host",
					"upstream %q always sends the host of its endpoint, because it has host_header or credentials: remove rewrite.host",
					name,
				)
			}
			if c := u.Credentials; c != nil && r.RequestHeaders.supplies(c.Header) {
				v.warnf(
					warnNoEffect,
					"request_headers",
					"the credential of upstream %q replaces the header %s",
					name,
					strings.ToLower(c.Header),
				)
			}
		}
	}
}

// supplies reports whether ops, which may be nil, sets or adds a header.
func (ops *HeaderOps) supplies(header string) bool {
	isHeader := func(f Field) bool { return strings.EqualFold(f.Name, header) }
	return ops != nil && slices.ContainsFunc(slices.Concat(sortedFields(ops.Set), sortedFields(ops.Add)), isHeader)
}
