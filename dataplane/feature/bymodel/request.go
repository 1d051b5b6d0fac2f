package bymodel

import (
	"bytes"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// largestBody is the most that is held in memory for a request. Providers accept less.
const largestBody = 64 << 20

// readRequest holds and scans the whole body, because a model can be named at its very end.
func readRequest(x *exchange.Exchange) (*llmusage.Request, *problem.Error) {
	tooLarge := problem.Error{Code: problem.TooLarge, Detail: "The body is larger than 64 MiB.", Close: true}
	switch {
	case x.Upgrade != nil:
		return nil, &problem.Error{
			Code:   problem.Denied,
			Detail: "The route chooses an upstream by the model, which it cannot do after a switch of protocols.",
		}
	case isCompressed(x):
		return nil, unsupported("The route cannot read a compressed request: send it without Content-Encoding.")
	case x.HasGRPCType(), hasType(x, "multipart/"):
		return nil, unsupported("The route needs a request body in JSON.")
	case x.Length > largestBody:
		return nil, new(tooLarge)
	}
	pieces, isWhole, err := x.HoldBody(exchange.Hold{Size: largestBody, Required: largestBody})
	switch {
	case err != nil:
		return nil, err
	case !isWhole || x.Length > largestBody:
		return nil, new(tooLarge)
	case hasType(x, "application/x-www-form-urlencoded") && slices.ContainsFunc(pieces, hasAmpersand):
		// The type alone is accepted because it is the default of curl.
		return nil, unsupported("The body could be read as a form: send it with Content-Type: application/json.")
	}
	request := &x.ScanCall(pieces).Request
	if !request.IsObject() || request.HasForeignSyntax() {
		return nil, badRequest("The request body must be one JSON object in UTF-8.")
	}
	return request, nil
}

func isCompressed(x *exchange.Exchange) bool {
	return slices.ContainsFunc(x.Fields, func(f message.Field) bool {
		return message.EqualFold(f.Name, "content-encoding") && !message.EqualFold(f.Value, "identity")
	})
}

// hasType reports whether any Content-Type of the request begins with prefix.
func hasType(x *exchange.Exchange, prefix string) bool {
	return slices.ContainsFunc(x.Fields, func(f message.Field) bool {
		return f.ID == message.ContentType && message.HasPrefixFold(f.Value, prefix)
	})
}

func hasAmpersand(piece []byte) bool { return bytes.IndexByte(piece, '&') >= 0 }

// removeQueryKeys removes the parameters in which providers accept a key. A client may repeat its key there, although
// the route reads only a header.
func removeQueryKeys(x *exchange.Exchange) {
	isKey := func(name []byte) bool {
		return message.EqualFold(name, "key") ||
			message.EqualFold(name, "api-key") ||
			message.EqualFold(name, "api_key")
	}
	if others, keys := message.SplitQuery(x.Query, isKey); keys != nil {
		x.Query = others
		x.HasQuery = len(others) > 0
	}
}

// modelOf returns the model on which the body, the path and the query agree. The query alone does not count, because
// most servers ignore it and would run their default model.
func modelOf(request *llmusage.Request, path string, query []byte) (string, *problem.Error) {
	model := request.Model(path)
	switch {
	case request.HasAmbiguousModel():
		return "", badRequest(`The request body must have the key "model" only once, in lower case, and with a name.`)
	case model == "" && request.Model("") == "":
		return "", badRequest(`The request names no model: set "model" in its body.`)
	case model == "":
		return "", badRequest("The request names one model in its body and another model in its path.")
	case namesOtherModel(string(query), model):
		return "", badRequest("The request names another model in its query.")
	}
	return model, nil
}

// namesOtherModel reads a query as leniently as any server: it ignores the case of names, and also splits at semicolons.
func namesOtherModel(query, model string) bool {
	for pair := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, value, _ := strings.Cut(pair, "=")
		name, _ = url.QueryUnescape(name)
		value, _ = url.QueryUnescape(value) // a malformed value becomes empty, and so differs
		if strings.EqualFold(name, "model") && value != model {
			return true
		}
	}
	return false
}
