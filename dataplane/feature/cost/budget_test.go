package cost_test

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const budget = `{name: budget, rate: 50000000/d, key: [tenant], cost: llm_tokens, reserve_max_tokens: true, include_usage: true, weights: [
  {model: "large-*", input: 3, cached_input: 0.3, cache_write: 3.75, output: 15}, {model: "small-*", input: 0.25, output: 1.25}]}`

func (g *gateway) post(path, body string) *http.Request {
	return g.NewRequest(http.MethodPost, path, strings.NewReader(body), "X-Api-Key: acme")
}

// respondWith returns a service that always sends one body.
func respondWith(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		if strings.HasPrefix(body, "data:") {
			w.Header().Set("Content-Type", "text/event-stream")
		}
		io.WriteString(w, body)
	}
}

// padded returns a request with some keys after a prompt. The request is estimated at the given tokens.
func padded(tokens int, keys string) string {
	end := `",` + keys + `}`
	return (`{"prompt":"` + strings.Repeat("one ", tokens))[:4*tokens-len(end)] + end
}

func TestAStreamWithOnlyAnErrorCostsNothing(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", respondWith("data: {\"type\":\"error\",\"error\":{\"type\":\"overloaded_error\"}}\n\n"))
	g.send(g.request("acme", "/v1/messages"))
	g.expectUsed("tokens", 0)
}

func TestOnlyOperationsThatRunAModelAreCharged(t *testing.T) {
	for name, c := range map[string]struct {
		path, request, route, response string
		want                           int
	}{
		"a free operation":             {path: "/tokenize", request: prompt, response: `{"tokens":[1]}`},
		"an update of a stored call":   {path: "/v1/chat/completions/chatcmpl-1", request: `{"metadata":{"a":"b"}}`, response: usage},
		"a cancellation":               {path: "/v1/responses/resp_1/cancel", response: `{"background":true}`},
		"a stored conversation":        {path: "/v1/conversations", request: `{"items":[]}`, response: `{"id":"conv_1"}`},
		"a free path with a usage":     {path: "/tokenize", request: prompt, response: usage, want: 5000},
		"a free path with events":      {path: "/tokenize", request: prompt, response: textEvent, want: 101},
		"a cancellation with a prompt": {path: "/v1/messages/cancel", request: `{"messages":[]}`, response: usage, want: 5000},
		"a free path that is replaced": {path: "/tokenize", request: prompt, route: ", rewrite: {path: /completion}", response: `{}`, want: 16_100},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, tokens, "limits: [tokens]"+c.route, respondWith(c.response))
			g.send(g.post(c.path, c.request))
			g.expectUsed("tokens", c.want)
		})
	}
}

func TestAReservationFollowsTheModelAndTheAllowedOutput(t *testing.T) {
	for name, c := range map[string]struct {
		path, body string
		want       int
	}{
		"a small model":               {body: padded(100, `"model":"small-1","max_tokens":4`), want: 30},
		"a model in the path":         {path: "/v1beta/models/small-1:generateContent", body: padded(100, `"generationConfig":{"maxOutputTokens":4}`), want: 30},
		"no model":                    {body: padded(100, `"max_tokens":4`), want: 360},
		"an unlisted model":           {body: padded(100, `"model":"new","max_tokens":4`), want: 360},
		"two models":                  {body: padded(100, `"model":"small-1","model":"small-2","max_tokens":4`), want: 360},
		"no bound":                    {body: padded(100, `"model":"small-1"`), want: 20_025},
		"a stored conversation":       {path: "/v1/conversations", body: `{"items":[{"content":"Hi"}],"metadata":{}}`, want: 1},
		"a conversation with a model": {path: "/v1/conversations", body: padded(100, `"model":"small-1","completion_args":{"max_tokens":4}`), want: 30},
		"a continued conversation":    {path: "/v1/conversations/conv_1", body: `{"inputs":"one"}`, want: 240_012},
		"a prompt of 5 MB":            {body: padded(1_250_000, `"model":"small-1","max_tokens":4`), want: 312_505},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, budget, "limits: [budget]", respondWith(usage))
			got := g.send(g.post(cmp.Or(c.path, "/"), c.body)).Header.Get("RateLimit")
			if want := fmt.Sprintf(`"budget";r=%d;`, 50_000_000-c.want); !strings.HasPrefix(got, want) {
				t.Errorf("got RateLimit: %s, want %s", got, want)
			}
		})
	}
}

func TestARequestWithoutABoundReservesTheConfiguredOutput(t *testing.T) {
	for name, c := range map[string]struct {
		keys, request string
		want          int
	}{
		"no bound":             {keys: "reserve_max_tokens: true", request: `"model":"a"`, want: 16_100},
		"two choices":          {keys: "reserve_max_tokens: true", request: `"n":2`, want: 32_100},
		"a bound":              {keys: "reserve_max_tokens: true", request: `"max_tokens":4`, want: 104},
		"a bound that is moot": {keys: "reserve_max_tokens: false", request: `"max_tokens":4`, want: 16_100},
	} {
		t.Run(name, func(t *testing.T) {
			limit := `{name: budget, rate: 100000/d, cost: llm_tokens, reserve_output_tokens: 16000, ` + c.keys + `}`
			g := start(t, limit, "limits: [budget]", respondWith(usage))
			got := g.send(g.post("/", padded(100, c.request))).Header.Get("RateLimit")
			if want := fmt.Sprintf(`"budget";r=%d;`, 100_000-c.want); !strings.HasPrefix(got, want) {
				t.Errorf("got RateLimit: %s, want %s", got, want)
			}
			g.expectUsed("budget", 5000)
		})
	}
}

func TestACallMayRetryWhileRunningCallsHoldTheBudget(t *testing.T) {
	const limit = `{name: budget, rate: 8000/d, cost: llm_tokens, reserve_max_tokens: true}`
	arrived, answer := make(chan struct{}), make(chan struct{})
	g := start(t, limit, "limits: [budget]", func(w http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-answer
		respondWith(usage)(w, r)
	})
	body := padded(100, `"max_tokens":4900`) // it reserves exactly what it will cost
	var running sync.WaitGroup
	running.Go(func() { g.Do(g.post("/", body)) })
	<-arrived
	wantRejection := func(mayRetry bool) {
		t.Helper()
		got := g.send(g.post("/", body))
		wait, _ := strconv.Atoi(got.Header.Get("Retry-After"))
		isSoon := wait <= 12 && got.Header.Get("X-Should-Retry") == ""
		if got.Status != http.StatusTooManyRequests || isSoon != mayRetry {
			t.Errorf("got %d %v, want a rejection that may be retried soon: %v", got.Status, got.Header, mayRetry)
		}
	}
	wantRejection(true)
	g.finish(func() {
		close(answer)
		running.Wait()
	})
	wantRejection(false)
}

func TestARequestThatCouldExceedTheBurstIsRejected(t *testing.T) {
	g := start(t, budget, "limits: [budget]", respondWith(usage))
	got := g.send(g.post("/", `{"max_tokens":4000000}`))
	if got.Status != http.StatusTooManyRequests || !strings.Contains(got.Body, "lower max_tokens") || got.Header.Get("X-Should-Retry") != "false" {
		t.Errorf("got %d %v %s", got.Status, got.Header, got.Body)
	}
	g.expectUsed("budget", 0)
}

func TestARejectedGuessAdvisesMaxTokens(t *testing.T) {
	const small = `{name: small, rate: 10000/month, cost: llm_tokens, reserve_max_tokens: true, reserve_output_tokens: 16000}`
	g := start(t, small, "limits: [small]", respondWith(`{"usage":{"prompt_tokens":10,"completion_tokens":10}}`))
	g.send(g.post("/", `{}`))
	if got := g.send(g.post("/", `{}`)); got.Status != http.StatusTooManyRequests || !strings.Contains(got.Body, "set max_tokens") {
		t.Errorf("without max_tokens: got %d %s", got.Status, got.Body)
	}
	if got := g.send(g.post("/", `{"max_tokens":9990}`)); got.Status != http.StatusTooManyRequests || strings.Contains(got.Body, "max_tokens") {
		t.Errorf("with a large max_tokens: got %d %s", got.Status, got.Body)
	}
	if got := g.send(g.post("/", `{"max_tokens":100}`)); got.Status != http.StatusOK {
		t.Errorf("with a small max_tokens: got %d %s", got.Status, got.Body)
	}
}

func TestRateLimitListsAMonthlyBudget(t *testing.T) {
	const limits = `{name: minute, rate: 6000/m, cost: llm_tokens}, {name: month, rate: 100000/month, cost: llm_tokens}`
	g := start(t, limits, "limits: [minute, month]", serveModel)
	got := g.send(g.request("acme", "/")).Header.Get("Ratelimit")
	if !strings.HasPrefix(got, `"minute";r=4900;`) || !strings.Contains(got, `, "month";r=83900;`) {
		t.Errorf("got the RateLimit %s, want both limits", got)
	}
}

func TestABackgroundResponseCostsTheOutputThatItAllows(t *testing.T) {
	g := start(t, budget, "limits: [budget]", respondWith(`{"background":true,"usage":null}`))
	g.send(g.post("/v1/responses", padded(100, `"model":"large-1","max_output_tokens":20000`)))
	g.expectUsed("budget", 300_300)
}

func TestABackgroundCallIsRecognizedByItsRequest(t *testing.T) {
	g := start(t, budget, "limits: [budget]", respondWith(`{"id":"v1_a","status":"in_progress"}`))
	const keys = `"model":"large-1","background":true,"generation_config":{"max_output_tokens":20000}`
	g.send(g.post("/v1beta/interactions", padded(200, keys)))
	g.expectUsed("budget", 300_600)
}

func TestVisibleOutputCountsIfItExceedsTheReservation(t *testing.T) {
	const limit = `{name: output, rate: 100000000/d, cost: llm_tokens, reserve_max_tokens: false, reserve_output_tokens: 1}`
	text := strings.Repeat("one ", 4000)
	for name, c := range map[string]struct {
		keys, response string
		want           int
	}{
		"an unknown key":          {`"max_tokens":8000`, `{"generation":"` + text + `"}`, 1000},
		"a tool call beside text": {`"max_tokens":8000`, `{"text":"Here","toolUse":{"input":{"a":"` + text + `"}}}`, 1000},
		"a stream":                {`"max_tokens":8000`, `data: {"next":"` + text + `"}` + "\n\n", 1000},
		"known text":              {`"max_tokens":500`, `{"text":"` + text + `"}`, 4000},
		"an image":                {`"n":1`, `{"b64_json":"` + strings.Repeat("AAAA", 50_000) + `"}`, 1000},
		"an embedding":            {`"n":1`, `{"embedding":[` + strings.Repeat("0.25,", 4000) + `1]}`, 2},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, limit, "limits: [output]", respondWith(c.response))
			g.send(g.post("/", padded(100, c.keys)))
			g.expectUsed("output", 100+c.want)
		})
	}
}

func TestTheChargeFollowsTheModelOfTheResponse(t *testing.T) {
	const counts = `"usage":{"input_tokens":1000,"cache_read_input_tokens":90000,"cache_creation_input_tokens":2000,"output_tokens":312}}`
	for _, c := range []struct {
		response, model, entry string
		want                   int
	}{
		{`{"model":"large-1",`, "large-1", "large-*", 42_180},
		{`{"model":"small-2",`, "small-2", "small-*", 23_640},
		{`{`, "small-1", "small-*", 23_640},
		{`{"model":"new",`, "new", "", 42_180},
	} {
		t.Run(c.model, func(t *testing.T) {
			g := start(t, tokens+", "+budget, "limits: [tokens, budget]", respondWith(c.response+counts))
			g.send(g.post("/", `{"model":"small-1"}`))
			g.expectUsed("budget", c.want)
			g.expectUsed("tokens", 93_312)
			want := fmt.Sprintf(`"model":%q,"charged":%d,"cached_tokens":90000,"cache_write_tokens":2000,"input_tokens":93000,`, c.model, c.want)
			if !strings.Contains(g.log.String(), want) {
				t.Errorf("the log lacks %s:\n%s", want, g.log)
			}
			if got := g.chargesByEntry(); len(got) != 1 || got[c.entry] != c.want {
				t.Errorf("the metric has %v, want %d for %q", got, c.want, c.entry)
			}
			g.Apply(routes(tokens, "limits: [tokens]"))
			if got := g.chargesByEntry(); len(got) != 0 {
				t.Errorf("the metric has %v after the weights were deleted", got)
			}
		})
	}
}

func TestAProvidersOwnNameForARoutedModelDoesNotRaiseItsPrice(t *testing.T) {
	const small, large = 1500, 18_000
	for _, c := range []struct {
		request, reported string
		want              int
	}{
		{`{"model":"small-1"}`, "tiny.gguf", small},
		{`{"model":"small-1"}`, "large-1", large},
		{`{"model":"small-1","fallbacks":["large-1"]}`, "huge.gguf", large},
	} {
		const counts = `"usage":{"prompt_tokens":1000,"completion_tokens":1000}`
		g := start(t, budget, "limits: [budget]", respondWith(fmt.Sprintf(`{"model":%q,%s}`, c.reported, counts)))
		const byModel = `by_model: [{model: "*", upstreams: model}]`
		g.Apply(strings.Replace(routes(budget, "limits: [budget]"), "upstream: model", byModel, 1))
		g.send(g.post("/v1/chat/completions", c.request))
		g.expectUsed("budget", c.want)
	}
}

func (g *gateway) chargesByEntry() map[string]int {
	families, err := g.Registry.Gather()
	if err != nil {
		g.tb.Fatal(err)
	}
	all := map[string]int{}
	for _, family := range families {
		if family.GetName() != "meshgw_llm_charged_total" {
			continue
		}
		for _, series := range family.GetMetric() {
			all[series.GetLabel()[1].GetValue()] = int(series.GetCounter().GetValue()) // the labels are sorted: limit, model, route, tenant
		}
	}
	return all
}

const (
	usageEvent = `data: {"choices":[],"usage":{"prompt_tokens":2000,"completion_tokens":3000}}` + "\n\n"
	doneEvent  = "data: [DONE]\n\n"
	asking     = `{name: tokens, rate: 100000000/d, cost: llm_tokens, include_usage: true}`
)

func TestTheGatewayAsksForTheUsageAndWithholdsIt(t *testing.T) {
	for name, c := range map[string]struct {
		tokens               int
		isChunked, hasLength bool
	}{
		"a small request":           {tokens: 100},
		"a large request":           {tokens: 50_000},
		"a chunked request":         {tokens: 50_000, isChunked: true},
		"an edit across two pieces": {tokens: 2049},
		"a response with a length":  {tokens: 100, hasLength: true},
	} {
		t.Run(name, func(t *testing.T) {
			body := padded(c.tokens, `"stream":true,"stream_options":{"include_usage":false}`)
			g := start(t, asking, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
				if got, err := io.ReadAll(r.Body); string(got) != strings.Replace(body, "false", "true", 1) {
					t.Errorf("the service got %d bytes that end in %s, and the error %v", len(got), got[max(0, len(got)-60):], err)
				}
				w.Header().Set("Content-Type", "text/event-stream")
				if c.hasLength {
					w.Header().Set("Content-Length", strconv.Itoa(len(textEvent+usageEvent+doneEvent)))
				}
				for _, piece := range []string{textEvent, usageEvent[:30], usageEvent[30:], doneEvent} {
					flush(w, piece)
				}
			})
			for range 2 { // the connections stay usable
				r := g.post("/v1/chat/completions", body)
				if c.isChunked {
					r.ContentLength = -1
				}
				if got := g.send(r); got.Body != textEvent+doneEvent {
					t.Errorf("got %d %q", got.Status, got.Body)
				}
			}
			g.expectUsed("tokens", 10_000)
		})
	}
}

func TestOtherRequestsAndTheirResponsesAreUnchanged(t *testing.T) {
	for name, c := range map[string]struct{ limit, path, body string }{
		"the client asks itself": {asking, "/v1/chat/completions", `{"stream":true,"stream_options":{"include_usage":true}}`},
		"no stream":              {asking, "/v1/chat/completions", `{"stream":false}`},
		"another API":            {asking, "/v1/messages", `{"stream":true}`},
		"the key is false":       {strings.Replace(asking, "true", "false", 1), "/v1/chat/completions", `{"stream":true}`},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, c.limit, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
				if got, _ := io.ReadAll(r.Body); string(got) != c.body {
					t.Errorf("the service got %s", got)
				}
				respondWith(usageEvent)(w, r)
			})
			if got := g.send(g.post(c.path, c.body)); got.Body != usageEvent {
				t.Errorf("got %d %q", got.Status, got.Body)
			}
		})
	}
}

func TestWithholdingTheUsageDelaysNoEarlierEvent(t *testing.T) {
	g := start(t, asking, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		const response = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n%x\r\n%s\r\n"
		fmt.Fprintf(conn, response, len(textEvent), textEvent, len(usageEvent), usageEvent)
		bufio.NewReader(conn).ReadByte() // until the gateway hangs up
	})
	g.abort(g.post("/v1/chat/completions", `{"stream":true}`), 1)
	g.expectUsed("tokens", 5000)
}

func TestAProviderThatRejectsTheEditGetsTheOriginalBodyOnce(t *testing.T) {
	for name, c := range map[string]struct {
		tokens, toEdited, toOriginal int
		wantStatus, wantRequests     int
	}{
		"a small request":        {100, 400, 200, 200, 2},
		"a large request":        {50_000, 422, 200, 200, 2},
		"the request is invalid": {50_000, 400, 400, 400, 2},
		"another error":          {100, 404, 200, 404, 1},
	} {
		t.Run(name, func(t *testing.T) {
			body := padded(c.tokens, `"stream":true`)
			var requests atomic.Int64
			g := start(t, asking, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				got, _ := io.ReadAll(r.Body)
				w.Header().Set("Content-Type", "text/event-stream")
				switch {
				case string(got) == body:
					w.WriteHeader(c.toOriginal)
					io.WriteString(w, textEvent+usageEvent)
				case strings.Contains(string(got), "include_usage"):
					w.WriteHeader(c.toEdited)
				default:
					t.Errorf("the service got %d bytes, which are neither of the two bodies", len(got))
				}
			})
			for range 2 { // the connections stay usable
				got := g.send(g.post("/v1/chat/completions", body))
				if sent := int(requests.Swap(0)); got.Status != c.wantStatus || sent != c.wantRequests {
					t.Errorf("got %d after %d requests, want %+v", got.Status, sent, c)
				}
				if got.Status == http.StatusOK && got.Body != textEvent+usageEvent {
					t.Errorf("got %q, want the provider's own stream", got.Body)
				}
			}
		})
	}
}
