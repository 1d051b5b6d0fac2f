package cost_test

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

func TestABudgetAdmitsNoRequestWhoseParametersItCannotRead(t *testing.T) {
	const (
		stream  = `{"stream":true}`
		shadow  = `{name: budget, rate: 1000000/d, cost: llm_tokens, include_usage: true, shadow: true}`
		weights = `{name: budget, rate: 1000000/d, cost: llm_tokens, weights: [{model: "*", input: 1, output: 1}]}`
	)
	for name, c := range map[string]struct {
		limit, path, body, encoding string
		isChunked                   bool
		want                        int
	}{
		"a compressed body":        {body: stream, encoding: "gzip", want: http.StatusUnsupportedMediaType},
		"UTF-16":                   {body: strings.Join(strings.Split(stream, ""), "\x00") + "\x00", want: http.StatusBadRequest},
		"text after the object":    {body: stream + "x", want: http.StatusBadRequest},
		"max_body and the option":  {body: padded(16<<10, `"stream":true`), isChunked: true, want: http.StatusOK},
		"more than max_body":       {body: padded(16<<10+9, `"stream":false`), isChunked: true, want: http.StatusRequestEntityTooLarge},
		"exactly max_body":         {body: padded(16<<10, `"stream":false`), isChunked: true, want: http.StatusOK},
		"an operation with a form": {path: "/v1/audio/transcriptions", body: "--boundary", want: http.StatusOK},
		"a free operation":         {path: "/v1/files", body: "x", encoding: "gzip", want: http.StatusOK},
		"a shadow limit":           {limit: shadow, body: "x", encoding: "gzip", want: http.StatusOK},
		"the defaults":             {limit: `{name: budget, rate: 1000000/d, cost: llm_tokens}`, body: "{x", encoding: "gzip", want: http.StatusOK},
		"only weights":             {limit: weights, body: "x", encoding: "gzip", want: http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, cmp.Or(c.limit, budget), "limits: [budget], max_body: 64KiB", func(w http.ResponseWriter, r *http.Request) {
				body, err := io.ReadAll(r.Body)
				if text := string(body); strings.Contains(text, `"stream":true`) && !strings.Contains(text, "include_usage") {
					t.Error("the provider got a request for a stream without include_usage")
				}
				if err == nil {
					io.WriteString(w, usage)
				}
			})
			r := g.post(cmp.Or(c.path, "/v1/chat/completions"), c.body)
			r.Header.Set("Content-Encoding", cmp.Or(c.encoding, "identity"))
			if c.isChunked {
				r.ContentLength = -1
			}
			if got := g.send(r); got.Status != c.want {
				t.Errorf("got %d %s, want %d", got.Status, got.Body, c.want)
			}
			if c.want != http.StatusOK {
				g.expectUsed("budget", 0)
			}
		})
	}
}

func TestABudgetHoldsWhenMemoryIsTight(t *testing.T) {
	const memory = 4 << 20
	for name, c := range map[string]struct {
		percent int // of the memory budget that the request takes
		limit   string
		want    string
	}{
		"a late bound is read":               {percent: 60, want: `"status":429`},
		"a request that is too large to fit": {percent: 85, want: `"status":503`},
		"also by default":                    {percent: 85, limit: `{name: budget, rate: 50000000/d, cost: llm_tokens}`, want: `"status":503`},
	} {
		t.Run(name, func(t *testing.T) {
			g := startWith(t, dataplane.Config{MemoryBudget: memory}, cmp.Or(c.limit, budget), "limits: [budget]", respondWith(usage))
			g.finish(func() {
				g.Do(g.post("/v1/responses", padded(memory*c.percent/100/4, `"max_output_tokens":4000000`))) // the rejection may interrupt the upload
			})
			if got := g.log.String(); !strings.Contains(got, c.want) {
				t.Errorf("the log lacks %s:\n%s", c.want, got)
			}
			g.expectUsed("budget", 0)
		})
	}
}
