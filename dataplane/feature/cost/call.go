package cost

import (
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
	operation  llmusage.Operation
	model      string // empty if it is unknown
	size       int64  // bytes of the body as the client has sent it, or negative if unknown
	isReadable bool   // the whole body was scanned, and is one JSON object
	prompt     *llmusage.Prompt
	request    *llmusage.Request
}

// read scans the request for the given limits. It rejects x if a limit cannot do without a body that it cannot read.
func (c *call) read(proxy feature.Proxy, x *exchange.Exchange, applicable []*live.Limit) {
	path := feature.UpstreamPath(proxy, x)
	c.operation = llmusage.OperationAt(path)
	hasParameters := c.operation != llmusage.Free
	isStrict := hasParameters && slices.ContainsFunc(applicable, rejectsUnreadable)
	isNeeded := hasParameters && slices.ContainsFunc(applicable, needsParameters)
	if isStrict && isCompressed(x.Fields) {
		const detail = "The route's token limit cannot read a compressed request: send it without Content-Encoding."
		x.Result.Reject(*problem.Invalid(http.StatusUnsupportedMediaType, detail))
		return
	}
	isObject := hasParameters && slices.ContainsFunc(applicable, usesParameters) && beginsAsObject(x)
	pieces := [][]byte{x.Buffered}
	switch {
	case x.Result.Problem != nil:
		return
	case isStrict, isNeeded && isObject:
		pieces = hold(x, exchange.Hold{Size: longestRequest, Required: longestRequest})
	case isObject,
		strings.HasSuffix(path, "/interactions"): // only the request shows that Gemini works in the background
		pieces = hold(x, exchange.Hold{Size: longestRequest})
	case x.Length == message.Chunked || x.Length > llmusage.FileSize || c.operation.DependsOnBody():
		pieces = hold(x, exchange.Hold{Size: longestPrompt})
	}
	body := x.ScanCall(pieces)
	c.prompt = &body.Prompt
	c.request = &body.Request
	c.size = x.Length
	c.model = c.request.Model(path)
	c.isReadable = c.request.IsObject() && body.Scanned() < longestRequest
	if c.operation.DependsOnBody() && (c.request.MayHaveWork() || body.Scanned() < x.Length) {
		c.operation = llmusage.Paid // a server may also ignore the end of the path and run the model
	}
	needsReadableBody := isStrict && c.operation == llmusage.Completion
	if needsReadableBody && !c.isReadable && x.Result.Problem == nil {
		// The server might still understand the body, for example in UTF-16, and send a stream without a usage.
		const detail = "The route's token limit needs a request body that is one JSON object in UTF-8, and smaller than 64 MiB."
		x.Result.Reject(*problem.Invalid(http.StatusBadRequest, detail))
	}
}

// beginsAsObject reports whether the body may be a JSON object, and not an uploaded file, for example. It rejects x if
// the body cannot be read.
func beginsAsObject(x *exchange.Exchange) bool {
	pieces := hold(x, exchange.Hold{Size: llmusage.FileSize})
	return x.Result.Problem == nil && x.ScanCall(pieces).Request.MayBeObject()
}

// hold returns as much of the body as h asks for. It rejects x if the body cannot be read.
func hold(x *exchange.Exchange, h exchange.Hold) [][]byte {
	pieces, _, err := x.HoldBody(h)
	if err != nil {
		x.Result.Reject(*err)
	}
	return pieces
}

func rejectsUnreadable(l *live.Limit) bool { return !l.Shadow && l.Cost.RejectUnreadable }

// needsParameters reports whether a request could exceed a limit if its parameters were not read. Weights alone are
// safe, because an unknown model has the highest weights.
func needsParameters(l *live.Limit) bool {
	return !l.Shadow && (l.Cost.ReserveMaxTokens || l.Cost.IncludeUsage)
}

func usesParameters(l *live.Limit) bool {
	return l.Cost.Weights != nil || l.Cost.ReserveMaxTokens || l.Cost.IncludeUsage
}

func (c *call) isFree() bool { return c.operation == llmusage.Free || c.operation.DependsOnBody() }
