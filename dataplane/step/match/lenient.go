package match

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// CheckLenientServers keeps a matched request from getting past a protected route by the case of its path, or by a
// part of the path that some servers ignore. The rule is final then, so it also removes the rule's API keys from the query.
func (m *Matcher) CheckLenientServers(x *exchange.Exchange) bool {
	defer takeQueryKeys(x)
	switch path, canHandOver := protectedPath(x, x.Table, x.Route.CompiledRoute); {
	case path == nil:
		return true
	case canHandOver:
		x.Path = path // the upstream still gets the path as it was sent
		return m.match(x)
	}
	detail := "The path differs from a protected path only by its case, its ending or index.php. " +
		"Some servers ignore that difference, and would serve that path."
	if hasIgnoredPart(x) {
		detail = "The path has a semicolon or ends with a line break. " +
			"Some servers ignore that part, and would serve a path that is protected."
	}
	return x.Result.Reject(*problem.Invalid(400, detail))
}

// hasIgnoredPart reports whether a lenient server would ignore a part of the path. An escaped semicolon does not begin a
// parameter.
func hasIgnoredPart(x *exchange.Exchange) bool {
	return bytes.IndexByte(x.UpstreamPath, ';') >= 0 || bytes.HasSuffix(x.Path, []byte("%0A"))
}

// protectedPath returns the protected path that a lenient server would serve for x, as routetable.Table.ProtectedPath
// does.
func protectedPath(
	x *exchange.Exchange,
	p *live.Table,
	rule *routetable.CompiledRoute,
) (path []byte, canHandOver bool) {
	if x.Preflight {
		return nil, false
	}
	if whole := x.Scratch.Match.Path; bytes.IndexByte(x.UpstreamPath, '%') >= 0 {
		if short := withoutEscapedFormat(whole, x.UpstreamPath); short != nil {
			x.Scratch.Match.Path = short
			path, _ = p.Compiled.ProtectedSpelling(&x.Scratch.Match, rule)
			x.Scratch.Match.Path = whole
			if path != nil {
				return path, false
			}
		}
	}
	if !hasIgnoredPart(x) {
		return p.Compiled.ProtectedSpelling(&x.Scratch.Match, rule)
	}
	x.Scratch.Match.SentPath = x.UpstreamPath
	return p.Compiled.ProtectedPath(&x.Scratch.Match, rule)
}

// withoutEscapedFormat returns the canonical path up to and including the last dot that the client has not escaped, or
// nil if no escaped dot follows that one. Rails matches before it decodes, so it sees one suffix in /users.a%2Eb%2Ec.
func withoutEscapedFormat(path, sent []byte) []byte {
	dot := bytes.LastIndexByte(sent, '.')
	if dot < 0 {
		return nil
	}
	format := bytes.TrimRight(sent[dot:], "/")
	escaped := bytes.Count(format, []byte("%2E")) + bytes.Count(format, []byte("%2e"))
	if escaped == 0 || bytes.IndexByte(format, '/') >= 0 {
		return nil
	}
	for range escaped {
		path = path[:max(bytes.LastIndexByte(path, '.'), 0)]
	}
	if dot = bytes.LastIndexByte(path, '.'); dot < 0 {
		return nil
	}
	return path[:dot+1]
}
