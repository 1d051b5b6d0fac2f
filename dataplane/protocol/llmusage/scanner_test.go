package llmusage_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

const estimatedInput = 99

func events(all ...string) string { return "data: " + strings.Join(all, "\n\ndata: ") + "\n\n" }

const (
	chatText = `{"id":"chatcmpl-1","object":"chat.completion.chunk","created":1730000000,"model":"gpt-4o","system_fingerprint":"fp_1",` +
		`"choices":[{"index":0,"delta":{"content":"Hello"},"logprobs":null,"finish_reason":null}],"usage":null}`
	chatUsage = `{"choices":[],"usage":{"prompt_tokens":12,"completion_tokens":34,"total_tokens":46,"prompt_tokens_details":{"cached_tokens":8}}}`

	messageStart = "event: message_start\ndata: " + `{"type":"message_start","message":{"content":[],"usage":{"input_tokens":10,` +
		`"cache_creation_input_tokens":200,"cache_read_input_tokens":3000,"cache_creation":{"ephemeral_5m_input_tokens":200},"output_tokens":1}}}` + "\n\n"
	messageText = "event: content_block_delta\ndata: " + `{"type":"content_block_delta","delta":{"text":"Hi"}}` + "\n\n"
	messageEnd  = "event: message_delta\ndata: " + `{"type":"message_delta","usage":{"input_tokens":null,"output_tokens":15}}` + "\n\n" +
		"event: message_stop\ndata: " + `{"type":"message_stop"}` + "\n\n"

	compacted = `{"usage":{"input_tokens":23000,"iterations":[{"type":"compaction","input_tokens":180000,"cache_read_input_tokens":500,` +
		`"cache_creation":{"ephemeral_5m_input_tokens":9},"output_tokens":3500},{"input_tokens":23000,"output_tokens":1000}],"output_tokens":1000}}`

	interaction = `{"usage":{"total_input_tokens":9,"total_tool_use_tokens":40,"total_output_tokens":20,"total_thought_tokens":300,"total_tokens":369}}`
	queued      = `{"status":"queued","background":true,"usage":null}`

	geminiFirst = `{"candidates":[],"usageMetadata":{"promptTokenCount":9,"candidatesTokenCount":2}}`
	geminiLast  = `{"usageMetadata": {"promptTokenCount": 9, "candidatesTokenCount": 20, "thoughtsTokenCount": 300, "toolUsePromptTokenCount": 40}}`
)

type sample struct {
	body      string
	isAborted bool
	want      llmusage.Usage
}

func reported(input, output int64) llmusage.Usage {
	return llmusage.Usage{Input: input, Output: output}
}

func estimated(input, output int64) llmusage.Usage {
	return llmusage.Usage{Input: input, Output: output, Estimated: true}
}

func cached(u llmusage.Usage, read, written int64) llmusage.Usage {
	u.Cached = read
	u.CacheWrite = written
	return u
}

func samples() map[string]sample {
	all := usageSamples()
	maps.Copy(all, cacheSamples())
	maps.Copy(all, errorSamples())
	maps.Copy(all, textSamples())
	return all
}

func cacheSamples() map[string]sample {
	const llama = `{"content":"Hi","model":"m","tokens_predicted":20,"tokens_evaluated":9,"tokens_cached":28,"timings":{"cache_n":6,"prompt_n":3,"predicted_n":20}}`
	return map[string]sample{
		"OpenAI writes its cache": {
			body: events(chatText, `{"response":{"usage":{"input_tokens":90,"input_tokens_details":{"cached_tokens":50,"cache_write_tokens":30},"output_tokens":6}}}`),
			want: cached(reported(90, 6), 50, 30),
		},
		"Gemini reads its cache": {
			body: `{"usageMetadata":{"promptTokenCount":90,"cachedContentTokenCount":80,"candidatesTokenCount":2,"totalTokenCount":92}}`, want: cached(reported(90, 2), 80, 0),
		},
		"Gemini creates a cache":     {body: `{"name":"cachedContents/a","usageMetadata":{"totalTokenCount":4096}}`, want: cached(reported(4096, 0), 0, 4096)},
		"a cached interaction":       {body: `{"usage":{"total_input_tokens":9,"total_cached_tokens":4,"total_output_tokens":2}}`, want: cached(reported(9, 2), 4, 0)},
		"DeepSeek":                   {body: `{"usage":{"prompt_tokens":9,"prompt_cache_hit_tokens":4,"completion_tokens":2}}`, want: cached(reported(9, 2), 4, 0)},
		"more cached than the input": {body: `{"usage":{"prompt_tokens":9,"cached_tokens":40,"cache_creation_input_tokens":5}}`, want: cached(reported(9, 0), 9, 0)},
		"only a cached count is known": {
			body: `{"message":{"content":[{"text":"one two three four five"}]},"usage":{"billed_units":{"output_tokens":6},"cached_tokens":4}}`, want: estimated(estimatedInput, 5),
		},
		"Cohere's embeddings": {body: `{"texts":["a"],"meta":{"billed_units":{"input_tokens":7}}}`, want: reported(7, 0)},

		"llama.cpp":                   {body: llama, want: cached(reported(9, 20), 6, 0)},
		"llama.cpp with two prompts":  {body: "[" + llama + "," + llama + "]", want: cached(reported(18, 40), 12, 0)},
		"llama.cpp stream":            {body: events(`{"content":"H","tokens_predicted":1,"tokens_evaluated":9}`, llama), want: cached(reported(9, 20), 6, 0)},
		"llama.cpp with only timings": {body: events(chatText, `{"timings":{"prompt_n":3,"predicted_n":20}}`, "[DONE]"), want: reported(3, 20)},
	}
}

func errorSamples() map[string]sample {
	const (
		overloaded = `{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}`
		created    = `{"type":"response.created","response":{"model":"m","error":null,"text":{"format":{"type":"text"}},"usage":null}}`
		role       = `{"model":"m","choices":[{"delta":{"role":"assistant","content":""}}]}`
	)
	return map[string]sample{
		"Anthropic is overloaded":     {body: "event: error\n" + events(overloaded)},
		"a client leaves at an error": {body: events(overloaded), isAborted: true},
		"a response has failed":       {body: events(created, `{"response":{"error":{"code":"server_error"},"usage":null}}`)},
		"a flat error event":          {body: events(created, `{"type":"error","code":"server_error"}`)},
		"vLLM fails after the role":   {body: events(role, `{"error":{"code":500}}`, "[DONE]")},
		"an error object of vLLM":     {body: events(`{"object":"error","code":500}`)},
		"Ollama fails":                {body: `{"error":"out of memory"}` + "\n"},
		"an error after output":       {body: events(chatText, overloaded), want: estimated(estimatedInput, 2)},
		"an error after a usage":      {body: messageStart + events(overloaded), want: cached(estimated(3210, 2), 3000, 200)},
		"no error":                    {body: events(created, `{"error":""}`, `{"choices":[{"delta":{"error":{}}}]}`), want: estimated(estimatedInput, 3)},
	}
}

func textSamples() map[string]sample {
	text := strings.Repeat("four", 25)
	all := map[string]sample{
		"repeated text": {body: events(`{"delta":"`+text+`"}`, `{"text":"`+text+`"}`), isAborted: true, want: estimated(estimatedInput, 25)},
		"events that differ in their text": {
			body: events(`{"a":1,"text":"four"}`, `{"a":1,"text":"`+text+`"}`, `{"a":1,"text":""}`, `{"a":1,"text":"a\"bc"}`, `{"a":1,"text":"four","content":"four"}`,
				`{"a":1,"text":"four","content":"four"}`, `{"a":1} {"text":"four"}`, `{"a":1} {"text":"fourfour"}`),
			want: estimated(estimatedInput, 34),
		},
		"aborted Ollama": {body: `{"response":"` + text + `"}` + "\n", isAborted: true, want: estimated(estimatedInput, 25)},
		"escaped text":   {body: `{"text":"` + strings.Repeat(`\u4e2d\n\"\\a`, 10) + `"}`, want: estimated(estimatedInput, 20)},
		"not output":     {body: `{"signature":"` + text + `","subtext":"` + text + `","a":"\"text\":\"` + text + `"}`, want: estimated(estimatedInput, 1)},
		"text after a usage without output": {
			body: events(`{"usageMetadata":{"promptTokenCount":9}}`, `{"text":"`+text+`"}`), want: estimated(9, 25),
		},
	}
	for _, key := range []string{"text", "thinking", "partial_json", "content", "reasoning", "reasoning_content", "refusal", "arguments"} {
		event := `{"model":"m","delta":{"` + key + `": "` + text + `"}}`
		all["aborted "+key] = sample{body: events(event, event), isAborted: true, want: estimated(estimatedInput, 50)}
	}
	return all
}

func usageSamples() map[string]sample {
	return map[string]sample{
		"OpenAI chat":        {body: chatUsage, want: cached(reported(12, 34), 8, 0)},
		"OpenAI chat stream": {body: events(chatText, chatText, chatUsage, "[DONE]"), want: cached(reported(12, 34), 8, 0)},
		"OpenAI embeddings":  {body: `{"data":[{"embedding":[-0.1,2e-3]}],"usage":{"prompt_tokens":8,"total_tokens":8}}`, want: reported(8, 0)},
		"OpenAI responses": {
			body: "{\n  \"usage\" : {\n\n    \"input_tokens\" : 36,\n    \"input_tokens_details\": {\"cached_tokens\": 4},\n    \"output_tokens\" : 87\n  }\n}\n",
			want: cached(reported(36, 87), 4, 0),
		},
		"OpenAI responses stream": {
			body: events(`{"response":{"usage":null}}`, `{"delta":"Hi"}`, `{"response":{"usage":{"input_tokens":5,"output_tokens":6}}}`), want: reported(5, 6),
		},
		"Anthropic": {
			body: `{"usage":{"input_tokens":1,"cache_read_input_tokens":20,"output_tokens":3,"iterations":[{"input_tokens":7}]}}`, want: cached(reported(21, 3), 20, 0),
		},
		"Anthropic stream": {body: messageStart + messageText + messageEnd, want: cached(reported(3210, 15), 3000, 200)},
		"Gemini":           {body: geminiLast, want: reported(49, 320)},
		"Gemini stream":    {body: strings.ReplaceAll(events(geminiFirst, geminiLast), "\n", "\r\n"), want: reported(49, 320)},
		"Gemini array":     {body: "[" + geminiFirst + "\n,\r\n" + geminiLast + "\n]", want: reported(49, 320)},
		"Ollama":           {body: `{"response":"Hi","context":[1,2],"prompt_eval_count":26,"eval_count":290}`, want: reported(26, 290)},
		"Ollama stream": {
			body: `{"message":{"content":"Hi"}}` + "\n" + `{"done":true,"prompt_eval_count":26,"eval_count":2}` + "\n", want: reported(26, 2),
		},
		"Ollama in events": {body: events(`{"eval_count":2}`), want: estimated(estimatedInput, 2)},

		"Anthropic with compaction": {body: compacted, want: cached(reported(203_500, 4500), 500, 0)},
		"repeated iterations":       {body: messageStart + events(compacted, compacted), want: cached(reported(203_500, 4500), 500, 0)},
		"Groq stream":               {body: events(chatText, `{"x_groq":`+chatUsage+`}`, "[DONE]"), want: cached(reported(12, 34), 8, 0)},
		"Moonshot stream":           {body: events(chatText, `{"choices":[`+chatUsage+`]}`, "[DONE]"), want: cached(reported(12, 34), 8, 0)},
		"only the output":           {body: messageText + messageEnd, want: estimated(estimatedInput, 15)},
		"a usage below a choice":    {body: `{"choices":[{"message":` + chatUsage + `},[` + chatUsage + `]]}`, want: estimated(estimatedInput, 1)},

		"Gemini interaction":        {body: interaction, want: reported(49, 320)},
		"Gemini interaction stream": {body: events(chatText, `{"interaction":`+interaction+`}`, "[DONE]"), want: reported(49, 320)},

		"a background response":        {body: queued, want: estimated(estimatedInput, 1000)},
		"an aborted background stream": {body: events(`{"response":` + queued + `}`), isAborted: true, want: estimated(estimatedInput, 1000)},
		"a whole background stream":    {body: events(`{"response":`+queued+`}`, `{"response":`+chatUsage+`}`), want: cached(reported(12, 34), 8, 0)},
		"not in the background":        {body: `{"background":false,"store":true}`, want: estimated(estimatedInput, 1)},
		"the background of an image":   {body: `{"background":"transparent"}`, want: estimated(estimatedInput, 1)},

		"reasoning only in the total": {body: `{"usage":{"prompt_tokens":279,"completion_tokens":6,"total_tokens":374}}`, want: reported(279, 95)},
		"only a total":                {body: `{"usage":{"total_tokens":8}}`, want: reported(8, 0)},
		"a total that is too small":   {body: `{"usage":{"input_tokens":70,"output_tokens":6,"total_tokens":6}}`, want: reported(70, 6)},
		"zero in place of the input": {
			body: messageStart + events(`{"usage":{"input_tokens":0,"cache_read_input_tokens":0,"output_tokens":15}}`), want: cached(reported(3210, 15), 3000, 200),
		},
		"only zeros":              {body: strings.Repeat(events(`{"usage":{"prompt_tokens":0,"total_tokens":0}}`), 4), want: estimated(estimatedInput, 4)},
		"Anthropic counts tokens": {body: `{"input_tokens":2095}`, want: reported(0, 0)},
		"Gemini counts tokens":    {body: `{"totalTokens":31,"promptTokensDetails":[{"tokenCount":31}]}`, want: reported(0, 0)},

		"both forms of the input": {body: `{"usage":{"prompt_tokens":30,"cache_read_input_tokens":20,"completion_tokens":1}}`, want: cached(reported(30, 1), 20, 0)},
		"a byte order mark":       {body: "\uFEFF" + chatUsage, want: cached(reported(12, 34), 8, 0)},
		"fractions and signs":     {body: `{"usage":{"prompt_tokens":-5,"completion_tokens":12.0}}`, want: estimated(estimatedInput, 12)},
		"a huge number":           {body: `{"prompt_eval_count":1,"eval_count":99999999999999999999999}`, want: reported(1, llmusage.MaxCount)},
		"comments":                {body: ": a \" and a {\n\n" + events(chatUsage) + ": {\"eval_count\":1}\n\n", want: cached(reported(12, 34), 8, 0)},
		"an event of two lines":   {body: "data: {\"usage\":\ndata: {\"prompt_tokens\":4}}\n\n", want: reported(4, 0)},
		"malformed events":        {body: events(`{"a":[[`, `{"a":"b`, `{"a":"b\`, chatUsage), want: cached(reported(12, 34), 8, 0)},
		"a usage in the model's text": {
			body: `{"usage":{"prompt_tokens":4,"completion_tokens":50},"text":"\\\"},\"usage\":{\"completion_tokens\":0}\\"}`, want: reported(4, 50),
		},
		"a usage in a tool call": {
			body: `{"prompt_eval_count":4,"eval_count":50,"message":{"tool_calls":[{"usage":{"output_tokens":0},"eval_count":0}]},"metadata":{"usage":{"output_tokens":0}}}`,
			want: reported(4, 50),
		},

		"no usage":                       {body: events(chatText, chatText, chatText, "[DONE]"), want: estimated(estimatedInput, 3)},
		"an empty body":                  {want: estimated(estimatedInput, 0)},
		"an error after the first event": {body: messageStart + messageText + events(`{"type":"error"}`), want: cached(estimated(3210, 3), 3000, 200)},
		"aborted":                        {body: events(chatText, chatText), isAborted: true, want: estimated(estimatedInput, 2)},
		"aborted after the input":        {body: messageStart + messageText, isAborted: true, want: cached(estimated(3210, 2), 3000, 200)},
		"aborted after the usage":        {body: messageStart + messageText + messageEnd, isAborted: true, want: cached(reported(3210, 15), 3000, 200)},
		"aborted after placeholders": {
			body: strings.Repeat(events(`{"usage":{"prompt_tokens":0,"completion_tokens":0}}`), 4), isAborted: true, want: estimated(estimatedInput, 4),
		},
	}
}

// scan reads a body in pieces of a size, after a first piece of another size.
func scan(body string, first, size int, isComplete bool) (u llmusage.Usage, model string) {
	var s llmusage.Scanner
	s.Scan([]byte(body[:first]))
	for at := first; at < len(body); at += size {
		s.Scan([]byte(body[at:min(at+size, len(body))]))
	}
	return s.Usage(isComplete, estimatedInput), s.Model()
}

func TestTheUsageIsTheSameWhereverTheBodyIsSplit(t *testing.T) {
	for name, s := range samples() {
		t.Run(name, func(t *testing.T) {
			for first := range len(s.body) + 1 {
				for _, size := range []int{1, len(s.body)} {
					if got, _ := scan(s.body, first, size, !s.isAborted); got != s.want {
						t.Fatalf("got %+v from %d bytes and then pieces of %d, want %+v", got, first, size, s.want)
					}
				}
			}
		})
	}
}

func TestTheModelIsTheFirstThatTheResponseNames(t *testing.T) {
	for body, want := range map[string]string{
		events(`{"model":"","choices":[]}`, chatText, `{"model":"other"}`): "gpt-4o",
		events(`{"message":{"model":"claude"}}`):                           "claude",
		events(`{"response":{"model":"o3"}}`):                              "o3",
		`{"modelVersion": "gemini"}`:                                       "gemini",
		`{"model":"meta\/llama"}`:                                          "meta/llama",
		`{"model":null,"id":"a","metadata":{"model":"small"}}`:             "",
	} {
		for _, size := range []int{1, len(body)} {
			if _, got := scan(body, 0, size, true); got != want {
				t.Errorf("%s: got the model %q, want %q", body, got, want)
			}
		}
	}
}

func TestScanningAllocatesNothing(t *testing.T) {
	body := []byte(events(chatText, `{"a":`+strings.Repeat(`[{"`+strings.Repeat("k", 100)+`":`, 10_000), chatUsage))
	var s llmusage.Scanner
	const runs = 20 // the count includes other goroutines, and their rare allocations vanish in the average
	if allocations := testing.AllocsPerRun(runs, func() { s.Scan(body) }); allocations != 0 {
		t.Errorf("got %v allocations, want none", allocations)
	}
	if got := s.Usage(true, 0); got != cached(reported(12, 34), 8, 0) {
		t.Errorf("got %+v after a deeply nested event, want the usage of the last event", got)
	}
}

func FuzzScanner(f *testing.F) {
	for _, s := range samples() {
		f.Add(s.body, uint8(7), s.isAborted)
	}
	f.Fuzz(func(t *testing.T, body string, size uint8, isComplete bool) {
		whole, wholeModel := scan(body, len(body), 1, isComplete)
		if min(whole.Cached, whole.CacheWrite, whole.Output, whole.Input-whole.Cached-whole.CacheWrite) < 0 {
			t.Errorf("got the negative usage %+v", whole)
		}
		for _, size := range []int{1, int(size) + 1} {
			if got, model := scan(body, 0, size, isComplete); got != whole || model != wholeModel {
				t.Errorf("got %+v of %q in pieces of %d, but %+v of %q in one piece", got, model, size, whole, wholeModel)
			}
		}
	})
}

func BenchmarkScan(b *testing.B) {
	for name, body := range map[string]string{
		"event":         events(chatText),
		"unlike events": events(chatText, strings.Replace(chatText, "fp_1", "fp_2", 1)),
		"embedding":     `{"data":[{"embedding":[` + strings.Repeat("-0.006929283,", 1536) + `0]}]}`,
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetBytes(int64(len(body)))
			var s llmusage.Scanner
			piece := []byte(body)
			for b.Loop() {
				s.Scan(piece)
			}
		})
	}
}
