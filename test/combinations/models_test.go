package combinations

import (
	"net/http"
	"strings"
)

// A route with by_model accepts only JSON with a model, so every request to it has its body between these texts.
const (
	callStart = `{"model":"small","text":"`
	callEnd   = `"}`
)

func models() []*entry {
	return []*entry{{
		Name:    "by-model",
		Feature: "by_model",
		Route:   `by_model: [{model: "small*", upstreams: [$UPSTREAM, $UPSTREAM2]}, {model: large, upstreams: [$UPSTREAM2]}]`,
		// These need a request without JSON, or count the bytes of their own body.
		Excludes: []string{"websocket", "grpc", "grpc-web", "part", "forward-send-body", "buffer-body"},
		Effect: func(p *probe) {
			isAtSecond := func(line logLine) bool { return line.Upstream == p.id+".b" }
			p.logged(p.send(p.request("echo").post(`{"model":"large"}`, false)), "the model's upstream", isAtSecond)
			p.logged(p.get("fail"), "the next upstream", isAtSecond)
			x := p.send(p.request("echo").post(`{"model":"other"}`, false))
			p.header(x, "x-meshgw-error", "model_not_found")
			p.excluded(x)
		},
	}}
}

// asModelCall returns a copy of r whose body names a model, unless the body already does or does not matter.
func asModelCall(r *request) *request {
	if r.elsewhere || r.method == http.MethodOptions || strings.HasPrefix(r.body, `{"model"`) {
		return r
	}
	call := *r
	call.body = callStart + r.body + callEnd
	if r.length >= 0 {
		call.length += int64(len(callStart + callEnd))
	}
	return &call
}

// withoutModelCall returns an echoed body as it was before asModelCall.
func withoutModelCall(body string) string {
	if text, ok := strings.CutPrefix(body, callStart); ok {
		return strings.TrimSuffix(text, callEnd)
	}
	return body
}
