package httpcache

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Request is what the headers of a GET or HEAD request mean to a cache.
type Request struct {
	Bypass      bool // the cache must neither answer the request nor store its response
	Reload      bool // the client wants a response that the upstream has confirmed
	Conditional bool // the request has If-None-Match or If-Modified-Since
	Range       bool
	Credentials bool // the request has an Authorization header
	Cookies     bool
	// OwnCredentials means that another header has a name like that of a credential, which the service may check itself.
	OwnCredentials bool
	// ProxyIdentity means that a trusted proxy has identified the client in a header, as with a client certificate.
	ProxyIdentity bool

	maxAge   fieldvalue.Argument
	minFresh time.Duration
}

// ParseRequest reads the headers of a request.
func ParseRequest(fields []message.Field, s Settings) (r Request) {
	hasDirectives := false
	for i := range fields {
		switch f := &fields[i]; {
		case f.ID == message.Connection:
			r.Bypass = r.Bypass || removesHeaders(f.Value)
		case f.ID == message.ClientIdentity: // the headers of other clients have lost this ID
			r.ProxyIdentity = true
		case f.ID == message.Underscored:
			r.OwnCredentials = r.OwnCredentials || namesCredential(f.Name)
		case f.ID != message.Other:
		case message.EqualFold(f.Name, "cookie"):
			r.Cookies = true
		case message.EqualFold(f.Name, "authorization"):
			r.Credentials = true
		case namesCredential(f.Name):
			r.OwnCredentials = true
		case message.EqualFold(f.Name, "range"):
			r.Range = true
		case message.EqualFold(f.Name, "cache-control"), message.EqualFold(f.Name, "pragma"):
			hasDirectives = true
		case !message.HasPrefixFold(f.Name, "if-"):
		case isOneOf(f, "if-none-match", "if-modified-since"):
			r.Conditional = true
		case isOneOf(f, "if-match", "if-unmodified-since"):
			// Only the upstream evaluates these headers (RFC 9111, section 4.3.2).
			r.Bypass = true
		}
	}
	if hasDirectives && !s.IgnoreRequestDirectives {
		d := fieldvalue.ParseDirectives(fields, "cache-control")
		r.Bypass = r.Bypass || d.NoStore
		hasZeroMaxAge := d.MaxAge.Present && d.MaxAge.Duration == 0
		r.Reload = d.NoCache || hasZeroMaxAge || forbidsByPragma(fields)
		r.maxAge = d.MaxAge
		r.minFresh = d.MinFresh.Duration
	}
	return r
}

// namesCredential reports whether a header's name ends in "key" or "token", or contains "auth". A wrong guess only
// costs hits.
func namesCredential(name []byte) bool {
	for i, c := range name {
		switch rest := name[i:]; c | 0x20 {
		case 'a':
			if message.HasPrefixFold(rest, "auth") {
				return true
			}
		case 'k', 't':
			if message.EqualFold(rest, "key") || message.EqualFold(rest, "token") {
				return true
			}
		}
	}
	return false
}

// removesHeaders reports whether a Connection header names other headers. The upstream does not get those headers,
// so a client could store a response under the key of a request that the upstream has never seen.
func removesHeaders(connection []byte) bool {
	for option := range message.ListMembers(connection) {
		if !message.EqualFold(option, "keep-alive") &&
			!message.EqualFold(option, "close") &&
			!message.EqualFold(option, "te") {
			return true
		}
	}
	return false
}

// IsSafe reports whether a method only reads. A successful request with any other method invalidates its URL.
func IsSafe(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "OPTIONS", "TRACE", "QUERY", "PROPFIND", "REPORT", "SEARCH":
		return true
	}
	return false
}
