//go:build llm

package llm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
)

// The tokens of every call to the provider. Only the output of a chat varies: it is as long as the request allows.
const (
	uncachedTokens = 40
	cachedTokens   = 9000
	writtenTokens  = 200
	outputTokens   = 320
)

// price is in cents per million tokens.
type price struct{ input, cached, written, output int64 }

var priceList = map[string]price{
	"large":    {300, 30, 375, 1500},
	"small":    {25, 25, 25, 125},
	"precious": {100, 100, 100, 100_000_000},
}

// provider is a mock of the APIs of OpenAI, Anthropic, Gemini and Ollama, which keeps a bill of its own.
type provider struct {
	hundredths atomic.Int64 // of a millionth of a dollar
	hasNoCache atomic.Bool  // chats use only uncachedTokens of input
}

// takeBill returns the millionths of a dollar that were spent since the last call.
func (p *provider) takeBill() int { return int(p.hundredths.Swap(0) / 100) }

func (p *provider) bill(model string, input, cached, written, output int64) {
	of := priceList[model]
	p.hundredths.Add(input*of.input + cached*of.cached + written*of.written + output*of.output)
}

type providerRequest struct {
	Model     string `json:"model"`
	Stream    bool   `json:"stream"`
	MaxTokens int64  `json:"max_tokens"`
	Options   struct {
		IncludeUsage bool `json:"include_usage"`
	} `json:"stream_options"`
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call providerRequest
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	switch path := r.URL.Path; {
	case call.Model == "overloaded":
		sendEvent(w, "error", `{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}`)
	case path == "/v1/chat/completions":
		p.serveChat(w, &call)
	case path == "/v1/responses":
		p.serveResponse(w, &call)
	case path == "/v1/messages":
		p.serveMessage(w, &call)
	case path == "/v1/moderations":
		io.WriteString(w, `{"id":"modr-1","model":"moderation","results":[{"flagged":false}]}`)
	case path == "/v1/messages/count_tokens":
		io.WriteString(w, `{"input_tokens":40}`)
	case path == "/v1beta/cachedContents":
		p.bill(strings.TrimPrefix(call.Model, "models/"), 0, 0, writtenTokens, 0)
		fmt.Fprintf(w, `{"name":"cachedContents/1","model":%q,"usageMetadata":{"totalTokenCount":%d}}`, call.Model, writtenTokens)
	case path == "/api/chat":
		p.bill(call.Model, uncachedTokens, 0, 0, outputTokens)
		fmt.Fprintf(w, `{"model":%q,"message":{"content":"Hi"},"done":true,"prompt_eval_count":%d,"eval_count":%d}`, call.Model, uncachedTokens, outputTokens)
	default:
		p.serveGemini(w, path)
	}
}

func sendEvent(w http.ResponseWriter, name, data string) {
	w.Header().Set("Content-Type", "text/event-stream")
	if name != "" {
		fmt.Fprintf(w, "event: %s\n", name)
	}
	fmt.Fprintf(w, "data: %s\n\n", data)
	http.NewResponseController(w).Flush()
}

func (p *provider) serveChat(w http.ResponseWriter, call *providerRequest) {
	output := cmp.Or(call.MaxTokens, outputTokens)
	cached := int64(cachedTokens)
	if p.hasNoCache.Load() {
		cached = 0
	}
	p.bill(call.Model, uncachedTokens, cached, 0, output)
	head := fmt.Sprintf(`{"id":"chatcmpl-1","model":"%s-2026",`, call.Model)
	counts := fmt.Sprintf(`"usage":{"prompt_tokens":%d,"completion_tokens":%d,"prompt_tokens_details":{"cached_tokens":%d}}}`, uncachedTokens+cached, output, cached)
	if !call.Stream {
		io.WriteString(w, head+`"choices":[{"index":0,"message":{"role":"assistant","content":"Hi"}}],`+counts)
		return
	}
	sendEvent(w, "", head+`"choices":[{"index":0,"delta":{"role":"assistant","content":"Hi"}}]}`)
	sendEvent(w, "", head+`"choices":[{"index":0,"delta":{},"finish_reason":"length"}]}`)
	if call.Options.IncludeUsage {
		sendEvent(w, "", head+`"choices":[],`+counts)
	}
	sendEvent(w, "", "[DONE]")
}

func (p *provider) serveResponse(w http.ResponseWriter, call *providerRequest) {
	p.bill(call.Model, uncachedTokens, cachedTokens, writtenTokens, outputTokens)
	head := fmt.Sprintf(`{"object":"response","model":"%s-2026","error":null,"output":[],`, call.Model)
	response := head + fmt.Sprintf(`"usage":{"input_tokens":%d,"input_tokens_details":{"cached_tokens":%d,"cache_write_tokens":%d},"output_tokens":%d}}`,
		uncachedTokens+cachedTokens+writtenTokens, cachedTokens, writtenTokens, outputTokens)
	if !call.Stream {
		io.WriteString(w, response)
		return
	}
	sendEvent(w, "response.created", `{"type":"response.created","response":`+head+`"usage":null}}`)
	sendEvent(w, "response.output_text.delta", `{"type":"response.output_text.delta","delta":"Hi"}`)
	sendEvent(w, "response.completed", `{"type":"response.completed","response":`+response+`}`)
}

func (p *provider) serveMessage(w http.ResponseWriter, call *providerRequest) {
	p.bill(call.Model, uncachedTokens, cachedTokens, writtenTokens, outputTokens)
	head := fmt.Sprintf(`{"type":"message","role":"assistant","model":"%s-2026","content":[],`+
		`"usage":{"input_tokens":%d,"cache_read_input_tokens":%d,"cache_creation_input_tokens":%d,`, call.Model, uncachedTokens, cachedTokens, writtenTokens)
	end := fmt.Sprintf(`"output_tokens":%d}}`, outputTokens)
	if !call.Stream {
		io.WriteString(w, head+end)
		return
	}
	sendEvent(w, "message_start", `{"type":"message_start","message":`+head+`"output_tokens":1}}}`)
	sendEvent(w, "content_block_start", `{"type":"content_block_start","index":0,"content_block":{"type":"text","text":"Hi"}}`)
	sendEvent(w, "content_block_stop", `{"type":"content_block_stop","index":0}`)
	sendEvent(w, "message_delta", `{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{`+end)
	sendEvent(w, "message_stop", `{"type":"message_stop"}`)
}

func (p *provider) serveGemini(w http.ResponseWriter, path string) {
	model, operation, _ := strings.Cut(strings.TrimPrefix(path, "/v1beta/models/"), ":")
	p.bill(model, uncachedTokens, cachedTokens, 0, outputTokens)
	response := func(output int) string {
		return fmt.Sprintf(`{"candidates":[{"content":{"parts":[{"text":"Hi"}]}}],"modelVersion":"%s-2026","usageMetadata":{"promptTokenCount":%d,`+
			`"cachedContentTokenCount":%d,"candidatesTokenCount":%d}}`, model, uncachedTokens+cachedTokens, cachedTokens, output)
	}
	if operation == "generateContent" {
		io.WriteString(w, response(outputTokens))
		return
	}
	sendEvent(w, "", response(1))
	sendEvent(w, "", response(outputTokens))
}
