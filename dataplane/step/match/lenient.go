package match

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// CheckLenientServers keeps a matched request from getting past a protected route by a part of its path that some servers
// ignore. The rule is final then, so it also removes the rule's API keys from the query.
func (m *Matcher) CheckLenientServers(x *exchange.Exchange) bool {
	defer takeQueryKeys(x)
	switch path, canHandOver := protectedPath(x, x.Table, x.Route.CompiledRoute); {
	case path == nil:
		return true
	case canHandOver:
		x.Path = path // the upstream still gets the parameters
		return m.match(x)
	}
	const detail = "The path has a semicolon or ends with a line break. " +
		"Some servers ignore that part, and would serve a path that is protected."
	return x.Result.Reject(*problem.Invalid(400, detail))
}

// protectedPath calls routetable.Table.ProtectedPath if a lenient server would ignore a part of the path. An escaped
// semicolon does not begin a parameter.
func protectedPath(
	x *exchange.Exchange,
	p *live.Table,
	rule *routetable.CompiledRoute,
) (path []byte, canHandOver bool) {
	hasIgnoredPart := bytes.IndexByte(x.UpstreamPath, ';') >= 0 || bytes.HasSuffix(x.Path, []byte("%0A"))
	if !hasIgnoredPart || x.Preflight {
		return nil, false
	}
	x.Scratch.Match.SentPath = x.UpstreamPath
	return p.Compiled.ProtectedPath(&x.Scratch.Match, rule)
}
