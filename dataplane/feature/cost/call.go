package cost

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

const (
	// longestPrompt is how many bytes of a request are scanned for files. As text, they would be a million tokens.
	longestPrompt = 4 << 20

	// longestRequest is how many bytes are scanned for parameters, which may follow the prompt. Providers accept less.
	longestRequest = 64 << 20
)

// call is what a request to a language model says about its cost.
type call struct {
	operation llmusage.Operation
	model     string // empty if it is unknown
	size      int64  // bytes of the body as the client has sent it, or negative if unknown
	prompt    *llmusage.Prompt
	request   *llmusage.Request
}

// read scans the request for the given limits. It rejects x if the body cannot be read.
func (c *call) read(proxy feature.Proxy, x *exchange.Exchange, applicable []*live.Limit) {
	path := upstreamPath(proxy, x)
	c.operation = llmusage.OperationAt(path)
	c.size = x.Length
	pieces := [][]byte{x.Buffered}
	hasParameters := c.operation != llmusage.Free
	isRequired := hasParameters && slices.ContainsFunc(applicable, requiresParameters)
	switch {
	case isRequired && isCompressed(x.Fields):
		const detail = "The route's token limit cannot read a compressed request: send it without Content-Encoding."
		x.Result.Reject(*problem.Invalid(http.StatusUnsupportedMediaType, detail))
		return
	case isRequired:
		pieces = hold(x, exchange.Hold{Size: longestRequest, Required: longestRequest})
	case hasParameters && slices.ContainsFunc(applicable, usesParameters),
		strings.HasSuffix(path, "/interactions"): // only the request shows that Gemini works in the background
		pieces = hold(x, exchange.Hold{Size: longestRequest})
	case x.Length == message.Chunked || x.Length > llmusage.FileSize || c.operation.DependsOnBody():
		pieces = hold(x, exchange.Hold{Size: longestPrompt})
	}
	body := x.ScanCall(pieces)
	c.prompt = &body.Prompt
	c.request = &body.Request
	scanned := body.Scanned()
	c.model = c.request.Model(path)
	if c.operation.DependsOnBody() && (c.request.MayHaveWork() || scanned < x.Length) {
		c.operation = llmusage.Paid // a server may also ignore the end of the path and run the model
	}
	isReadable := c.request.IsObject() && scanned < longestRequest
	needsReadableBody := isRequired && c.operation == llmusage.Completion
	if needsReadableBody && !isReadable && x.Result.Problem == nil {
		// The server might still understand the body, for example in UTF-16, and send a stream without a usage.
		const detail = "The route's token limit needs a request body that is one JSON object in UTF-8, and smaller than 64 MiB."
		x.Result.Reject(*problem.Invalid(http.StatusBadRequest, detail))
	}
}

// hold returns as much of the body as h asks for. It rejects x if the body cannot be read.
func hold(x *exchange.Exchange, h exchange.Hold) [][]byte {
	pieces, _, err := x.HoldBody(h)
	if err != nil {
		x.Result.Reject(*err)
	}
	return pieces
}

// requiresParameters reports whether a request could exceed a limit if its parameters were not read. Weights alone are
// safe, because an unknown model has the highest weights.
func requiresParameters(l *live.Limit) bool {
	return !l.Shadow && (l.Cost.ReserveMaxTokens || l.Cost.IncludeUsage)
}

func usesParameters(l *live.Limit) bool {
	return l.Cost.Weights != nil || l.Cost.ReserveMaxTokens || l.Cost.IncludeUsage
}

// upstreamPath returns a text that ends with the path that the upstream gets. The client's path would not do, because
// a client could name a free operation on a route that rewrites every path to a paid operation.
func upstreamPath(proxy feature.Proxy, x *exchange.Exchange) string {
	switch {
	case !x.Route.RewritesPath():
		return string(x.Path)
	case x.Route.HasURLTemplate():
		path, _, _ := bytes.Cut(proxy.AppendRewritten(nil, x), []byte("?"))
		return string(path)
	}
	return string(x.Route.RewritePath(nil, x.Path, x.MatchedPrefix))
}

func (c *call) isFree() bool { return c.operation == llmusage.Free || c.operation.DependsOnBody() }

// output returns the tokens that a limit expects of an output that it has not seen. isBounded says that the output
// cannot be longer.
func (c *call) output(l *live.Limit) (tokens int64, isBounded bool) {
	expected := cmp.Or(l.Cost.ReserveOutputTokens, llmusage.ExpectedOutput)
	if l.Cost.ReserveMaxTokens {
		return c.request.Output(expected)
	}
	return expected, false
}

// couldBoundOutput reports whether a limit has guessed the output of the call, and would go by max_tokens instead.
func (c *call) couldBoundOutput(l *live.Limit) bool {
	_, isBounded := c.output(l)
	return l.Cost.ReserveMaxTokens && !isBounded && !c.isFree()
}

// estimate returns what the call reserves at a limit. A guess is at most the burst, or the call would never be admitted.
// A bound that the client has chosen is not lowered, because the call could then exceed the budget.
func (c *call) estimate(l *live.Limit) int64 {
	if !countsTokens(l) || c.isFree() {
		return 1
	}
	output, isBounded := c.output(l)
	amount := max(1, charge(l, c.model, llmusage.Usage{Input: c.prompt.Tokens(c.size), Output: output}))
	if isBounded {
		return amount
	}
	return min(amount, int64(l.Quotas[0].Burst))
}

// charge returns what a usage costs at a limit that counts tokens.
func charge(l *live.Limit, model string, u llmusage.Usage) int64 {
	if !l.Cost.InputTokens {
		u = llmusage.Usage{Output: u.Output}
	}
	if !l.Cost.OutputTokens {
		u.Output = 0
	}
	if l.Cost.Weights == nil {
		return u.Input + u.Output
	}
	return l.Cost.Weights.For(model).Charge(u.Input-u.Cached-u.CacheWrite, u.Cached, u.CacheWrite, u.Output)
}
