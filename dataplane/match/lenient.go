package match

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/problem"
)

// CheckLenientServers keeps a matched request from getting past a protected route by a part of its path that some servers
// ignore. An escaped semicolon does not begin a parameter.
func (m *Matcher) CheckLenientServers(x *exchange.Exchange) bool {
	if bytes.IndexByte(x.UpstreamPath, ';') < 0 && !bytes.HasSuffix(x.Path, []byte("%0A")) || x.Preflight {
		return true
	}
	x.Scratch.Match.SentPath = x.UpstreamPath
	switch path, canHandOver := x.Table.Compiled.ProtectedPath(&x.Scratch.Match, x.Rule.Rule); {
	case path == nil:
		return true
	case canHandOver:
		x.Path = path // the upstream still gets the parameters
		return m.Match(x)
	}
	return x.Result.Reject(*problem.Invalid(400, "The path has a semicolon or ends with a line break. Some servers ignore that part, and would serve a path that is protected."))
}
