package cache

import (
	"bytes"
	"iter"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// patterns are names of cookies or query parameters. A final asterisk matches any text.
type patterns []string

func (p patterns) match(name []byte) bool {
	for _, pattern := range p {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		if string(name) == pattern || (isPrefix && bytes.HasPrefix(name, message.UnsafeBytes(prefix))) {
			return true
		}
	}
	return false
}

// removeIgnored removes the ignored cookies and query parameters from x. The key, the variant and the request for the
// upstream are all made from the result, so no stored response can depend on what was removed.
func (r *route) removeIgnored(x *exchange.Exchange) {
	head := feature.HeadOf(x)
	if query, removed := withoutParameters(x.Query, r.ignoredQuery); removed {
		head.Query = query
		head.HasQuery = len(query) > 0
	}
	if len(r.ignoredCookies) > 0 {
		head.Fields = r.withoutIgnoredCookies(x)
	}
	head.ApplyTo(x)
}

// withoutIgnoredCookies returns the request's headers, and copies them only if they have an ignored cookie.
func (r *route) withoutIgnoredCookies(x *exchange.Exchange) []message.Field {
	isIgnored := func(pair []byte) bool {
		return r.ignoredCookies.match(cookieName(pair)) && !isStickyCookie(x, pair)
	}
	if !hasCookie(x.Fields, isIgnored) {
		return x.Fields
	}
	kept := make([]message.Field, 0, len(x.Fields))
	for _, f := range x.Fields {
		if message.EqualFold(f.Name, "cookie") {
			f.Value = withoutCookies(f.Value, isIgnored)
			if len(f.Value) == 0 {
				continue
			}
		}
		kept = append(kept, f)
	}
	return kept
}

// withoutParameters returns a query without the parameters whose decoded names match.
func withoutParameters(query []byte, ignored patterns) (kept []byte, removed bool) {
	if len(ignored) == 0 {
		return query, false
	}
	kept, matching := message.SplitQuery(query, ignored.match)
	return kept, matching != nil
}

// cookiePairs yields each NAME=VALUE in one line of the Cookie header.
func cookiePairs(line []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := line; len(rest) > 0; {
			var pair []byte
			pair, rest = message.CutByte(rest, ';')
			pair = message.TrimBlanks(pair)
			if len(pair) > 0 && !yield(pair) {
				return
			}
		}
	}
}

func cookieName(pair []byte) []byte {
	name, _ := message.CutByte(pair, '=')
	return message.TrimBlanks(name)
}

func hasCookie(fields []message.Field, matches func(pair []byte) bool) bool {
	for i := range fields {
		if !message.EqualFold(fields[i].Name, "cookie") {
			continue
		}
		for pair := range cookiePairs(fields[i].Value) {
			if matches(pair) {
				return true
			}
		}
	}
	return false
}

func withoutCookies(line []byte, isIgnored func(pair []byte) bool) (kept []byte) {
	for pair := range cookiePairs(line) {
		if isIgnored(pair) {
			continue
		}
		if len(kept) > 0 {
			kept = append(kept, "; "...)
		}
		kept = append(kept, pair...)
	}
	return kept
}

// isStickyCookie reports whether pair is the cookie with which the gateway has chosen the request's endpoint. A cookie
// with the same name and any other value may belong to the upstream.
func isStickyCookie(x *exchange.Exchange, pair []byte) bool {
	_, value := message.CutByte(pair, '=')
	return x.StickyEndpoint != nil && x.Target.Upstream.EndpointOfCookie(cookieName(pair), value) == x.StickyEndpoint
}
