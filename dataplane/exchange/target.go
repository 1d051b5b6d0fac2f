package exchange

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// SetTarget parses the request target, and sets the canonical path and the query. scheme and
// authority are those in the target, if it has them.
func (x *Exchange) SetTarget(raw []byte) (scheme string, authority []byte, r *problem.Error) {
	if canonical.IsPlainPath(raw) { // by far the most common
		x.Path = raw
		x.UpstreamPath = raw
		return "", nil, nil
	}
	target, err := canonical.ParseTarget(x.Scratch.path[:0], raw)
	if err != nil || string(target.Path) == "*" {
		return "", nil, problem.Invalid(400, "The request target is malformed.")
	}
	x.Scratch.path = target.Path
	x.Path = target.Path
	x.UpstreamPath = target.Sent
	x.Query = target.Query
	x.HasQuery = target.HasQuery
	return target.Scheme, target.Authority, nil
}

// SetHost parses the authority of the request, and sets the canonical host. It reports whether it
// is valid.
func (x *Exchange) SetHost(authority []byte) bool {
	previous := x.Scratch
	// The canonical host of the previous request is reused if the authority is the same.
	if len(previous.host) == 0 || !bytes.Equal(authority, previous.authority) {
		host, _, err := canonical.ParseHost(previous.host[:0], authority)
		if err != nil {
			previous.host = previous.host[:0]
			return false
		}
		previous.host = host
		previous.authority = append(previous.authority[:0], authority...)
	}
	x.Host = previous.host
	x.Authority = authority
	return true
}

// SameAuthority reports whether two valid authorities name the same host and port. The default port
// of the scheme may be missing in either (RFC 9110, section 4.2.3).
func SameAuthority(a, b []byte, scheme string) bool {
	port := []byte(":80")
	if scheme == "https" {
		port = []byte(":443")
	}
	return bytes.EqualFold(bytes.TrimSuffix(a, port), bytes.TrimSuffix(b, port))
}
