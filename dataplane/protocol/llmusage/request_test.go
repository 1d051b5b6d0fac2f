package llmusage_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

func scanRequest(body string, size int) *llmusage.Request {
	r := new(llmusage.Request)
	for at := 0; at < len(body); at += size {
		r.Scan([]byte(body[at:min(at+size, len(body))]))
	}
	return r
}

// edited returns a body with its UsageEdit, or the empty string if it has none.
func edited(body string, size int) string {
	edit, ok := scanRequest(body, size).UsageEdit()
	if !ok {
		return ""
	}
	return body[:edit.Start] + edit.Text + body[edit.End:]
}

func TestARequestHasAModelOnlyIfItNamesExactlyOne(t *testing.T) {
	for _, c := range []struct{ path, body, want string }{
		{body: `{"messages":[{"model":"x","content":"\"model\":\"y\\"}], "model" : "a/b"}`, want: "a/b"},
		{body: "\uFEFF" + `{"mod\u0065l":"a\/b"}`, want: "a/b"},
		{body: `{"metadata":{"model":"a"}}`},
		{body: `{"model":"a","model":"b"}`},
		{body: `{"model":"a","mod\u0065l":"b"}`},
		{body: `{"model":"a","Model":"b"}`},
		{body: `{"model":"a","messages":["the rest is unread`},
		{body: `{"model":"` + strings.Repeat("a", 300) + `"}`},
		{body: `{"model":5}`},
		{body: `["model","a"]`},
		{path: "/v1beta/models/a:generateContent", body: `{}`, want: "a"},
		{path: "/v1beta/models/a:generateContent", body: `{"model":"models/a"}`, want: "a"},
		{path: "/v1beta/models/a:generateContent", body: `{"model":"b"}`},
		{path: "/openai/deployments/a/audio/transcriptions", body: "--boundary", want: "a"},
		{path: "/model/a-v1:0/converse", want: "a-v1:0"},
		{path: "/model/a/invoke-with-response-stream", body: `{"model":"b"}`},
		{path: "/bedrock/model/b/a/invoke", body: `{"model":"b"}`},
		{path: "/model/v1/chat/completions", body: `{"model":"b"}`, want: "b"},
		{path: "/model/v1beta/models/a:generateContent", body: `{}`, want: "a"},
		{path: "/v1beta/models/a:generateContent/", body: `{"model":"b"}`},
		{path: "/v1beta/tunedModels/a:streamGenerateContent", body: `{"model":"b"}`},
		{path: "/v1beta/models/x/a:generateContent", body: `{"model":"b"}`},
		{path: "/openai/Deployments/a/chat/completions", body: `{"model":"b"}`},
		{path: "/engines/a/chat/completions", body: `{"model":"b"}`},
		{path: "/engines/x/a/chat/completions", body: `{"model":"x/a"}`, want: "x/a"},
		{path: "/engines/v1/chat/completions", body: `{"model":"b"}`, want: "b"},
		{path: "/engines/llama.cpp/v1/chat/completions", body: `{"model":"b"}`, want: "b"},
	} {
		for _, size := range []int{1, 1000} {
			if got := scanRequest(c.body, size).Model(c.path); got != c.want {
				t.Errorf("%s %s: got the model %q, want %q", c.path, c.body, got, c.want)
			}
		}
	}
}

func TestTheAllowedOutputIsTheLargestBoundForAllChoices(t *testing.T) {
	const unbounded = -1
	for body, want := range map[string]int64{
		`{"max_tokens":1}`: 1,
		`{"max_completion_tokens": 16000, "max_tokens": 5}`:              16000,
		`{"max_tokens":9,"max_tokens":2}`:                                9,
		`{"max_output_tokens":1.6e4}`:                                    16000,
		`{"max_tokens":"70"}`:                                            70,
		`{"max_tokens":10,"n":3,"prompt":["a",[1,2]]}`:                   60,
		`{"n_predict":10,"prompt":[1,2,3]}`:                              10,
		`{"generationConfig":{"maxOutputTokens":50,"candidateCount":2}}`: 100,
		`{"generation_config":{"a":{"b":1},"max_output_tokens":50}}`:     50,
		`{"options":{"num_predict":8}}`:                                  8,
		`{"max_tokens":1e30,"n":1e30}`:                                   llmusage.MaxCount,
		`{"max_tokens":null,"n_predict":-1}`:                             unbounded,
		`{"metadata":{"max_tokens":1},"tools":[{"max_tokens":1}]}`:       unbounded,
	} {
		for _, size := range []int{1, 1000} {
			got, isBounded := scanRequest(body, size).Output(llmusage.ExpectedOutput)
			if !isBounded {
				got = unbounded
			}
			if got != want {
				t.Errorf("%s: got %d, want %d", body, got, want)
			}
		}
	}
}

var usageEdits = map[string]string{
	`{"stream":true} `:                      `{"stream":true,"stream_options":{"include_usage":true}} `,
	`{"stream":1}`:                          `{"stream":1,"stream_options":{"include_usage":true}}`,
	`{"stream_options":null,"stream":true}`: `{"stream_options":{"include_usage":true},"stream":true}`,
	`{"stream":true,"stream_options":{ }}`:  `{"stream":true,"stream_options":{ "include_usage":true}}`,

	`{"stream":true,"stream_options":{"a":{}}}`:                `{"stream":true,"stream_options":{"a":{},"include_usage":true}}`,
	`{"stream":true,"stream_options":{"include_usage":false}}`: `{"stream":true,"stream_options":{"include_usage":true}}`,

	`{"stream":true,"stream_options":{"include_usage":true},"stream_options":{}}`: `{"stream":true,"stream_options":{"include_usage":true},"stream_options":{"include_usage":true}}`,

	`{"stream":true,"stream_options":{"include_usage":true}}`: "",
	`{"stream":false,"a":{"stream":true}}`:                    "",
	`{"stream":true,"a":"`:                                    "",
	`{"stream":null}`:                                         "",
	`{"stream":true}{}`:                                       "",
}

func TestOnlyAStreamWithoutAUsageIsEdited(t *testing.T) {
	for body, want := range usageEdits {
		for _, size := range []int{1, 1000} {
			if got := edited(body, size); got != want {
				t.Errorf("%s: got %s, want %s", body, got, want)
			}
		}
	}
}

func FuzzRequest(f *testing.F) {
	for body := range usageEdits {
		f.Add(body, uint8(3))
	}
	f.Add(`{"mod\u0065l":"a","max_tokens":5,"n":2,"prompt":["a"],"options":{"num_predict":8}}`, uint8(1))
	f.Fuzz(func(t *testing.T, body string, size uint8) {
		whole, split := scanRequest(body, len(body)), scanRequest(body, int(size)+1)
		wholeOutput, _ := whole.Output(llmusage.ExpectedOutput)
		splitOutput, _ := split.Output(llmusage.ExpectedOutput)
		result := edited(body, len(body))
		if whole.Model("") != split.Model("") || wholeOutput != splitOutput || wholeOutput < 1 || result != edited(body, int(size)+1) {
			t.Errorf("got %+v in one piece, but %+v in pieces of %d", whole, split, int(size)+1)
		}
		var before, after map[string]any
		if result == "" || json.Unmarshal([]byte(body), &before) != nil {
			return
		}
		if err := json.Unmarshal([]byte(result), &after); err != nil {
			t.Fatalf("the edit has made %s: %v", result, err)
		}
		options, _ := after["stream_options"].(map[string]any)
		delete(before, "stream_options")
		delete(after, "stream_options")
		if options["include_usage"] != true || !reflect.DeepEqual(before, after) {
			t.Errorf("the edit has made %s, want only include_usage to change", result)
		}
	})
}
