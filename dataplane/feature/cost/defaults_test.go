package cost_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

const (
	chatPath = "/v1/chat/completions"
	prices   = `weights: [{model: "large-*", input: 3, output: 15}, {model: "small-*", input: 0.25, output: 1.25}]`
	priced   = `{name: tokens, rate: 5000000/d, cost: llm_tokens, ` + prices + `}`
	advisor  = `"model":"small-1","tools":[{"type":"advisor","model":"large-1"}]`
)

// left returns what the RateLimit header says is left after the request's reservation.
func (g *gateway) left(r *http.Request) (left int) {
	g.tb.Helper()
	got := g.send(r)
	if _, err := fmt.Sscanf(got.Header.Get("RateLimit"), `"tokens";r=%d;`, &left); err != nil || got.Status != http.StatusOK {
		g.tb.Fatalf("got %d %v", got.Status, got.Header)
	}
	return left
}

func TestAnAdmittedRequestReservesTheOutputThatItAllows(t *testing.T) {
	for name, c := range map[string]struct {
		limit, path, body string
		want              int
	}{
		"a bound":             {body: padded(100, `"max_tokens":5000`), want: 5100},
		"a small bound":       {body: padded(100, `"max_tokens":5`), want: 1100},
		"no bound":            {body: padded(100, `"n":2`), want: 32_100},
		"more than the burst": {body: padded(100, `"max_tokens":9000000`), want: 1_000_000},
		"an unreadable body":  {body: padded(100, `"max_tokens":5`)[:399] + ",", want: 16_100},
		"an embedding":        {path: "/v1/embeddings", body: padded(100, `"n":1`), want: 1100},
		"a short period":      {limit: "rate: 1000000/m", body: padded(100, `"n":1`), want: 1100},
		"the key is false":    {limit: "rate: 1000000/d, reserve_max_tokens: false", body: padded(100, `"max_tokens":5000`), want: 1100},
		"a configured output": {limit: "rate: 1000000/d, reserve_output_tokens: 2000", body: padded(100, `"n":1`), want: 2100},
		"a dearer advisor":    {limit: "rate: 1000000/d, " + prices, body: padded(100, advisor+`,"max_tokens":2000`), want: 30_300},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, `{name: tokens, cost: llm_tokens, `+cmp.Or(c.limit, "rate: 1000000/d")+`}`, "limits: [tokens]", respondWith(usage))
			if got := 1_000_000 - g.left(g.post(cmp.Or(c.path, chatPath), c.body)); got != c.want {
				t.Errorf("the request has reserved %d, want %d", got, c.want)
			}
		})
	}
}

func TestParallelAnswersExceedTheBudgetByAtMostOneReservation(t *testing.T) {
	const clients = 64
	var arrived, rejected atomic.Int64
	release := make(chan struct{})
	g := start(t, tokens, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		<-release
		respondWith(`{"usage":{"prompt_tokens":20,"completion_tokens":16000}}`)(w, r)
	})
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			if got, _ := g.Do(g.post(chatPath, padded(20, `"max_tokens":16000`))); got.Status == http.StatusTooManyRequests {
				rejected.Add(1)
			}
		})
	}
	poll.Until(t, "all requests are decided", func() bool { return arrived.Load()+rejected.Load() == clients })
	close(release)
	all.Wait()
	if spent := arrived.Load() * 16_020; spent < 100_000 || spent > 116_020 {
		t.Errorf("the requests have spent %d tokens of 100,000", spent)
	}
}

func TestTheRefundPrecedesTheEndOfTheResponse(t *testing.T) {
	g := start(t, `{name: tokens, rate: 12000/d, cost: llm_tokens}`, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "text/event-stream")
		flush(w, textEvent+usageEvent+doneEvent)
		<-r.Context().Done() // the body stays open after the last event
	})
	for i := range 3 {
		response, err := g.Client.Do(g.post(chatPath, `{"stream":true}`))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if _, err = io.ReadFull(response.Body, make([]byte, len(textEvent+doneEvent))); err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("request %d got %d and the error %v", i, response.StatusCode, err)
		}
	}
}

func TestWhatTheGatewayCannotPriceIsChargedConservatively(t *testing.T) {
	const (
		counts  = `{"model":"small-1","usage":{"input_tokens":400,"output_tokens":80,`
		advised = counts + `"iterations":[{"model":"small-1","input_tokens":400,"output_tokens":80},{"model":"large-1","input_tokens":100,"output_tokens":1000}]}}`
		failure = `data: {"error":{"code":500}}` + "\n\n"
	)
	for name, c := range map[string]struct {
		response    string
		want        int
		isEstimated bool
	}{
		"an advisor":                {advised, 200 + 15_300, false},
		"an unknown count":          {counts + `"tool":{"new_tokens":1000}}}`, 200 + 15_000, true},
		"a count within the total":  {counts + `"new_tokens":50,"total_tokens":480}}`, 200, false},
		"no usage":                  {`{"model":"small-1"}`, 25 + 5000, true},
		"a stream without a usage":  {`data: {"choices":[{"delta":{"content":"Hi"}}]}` + "\n\n" + doneEvent, 25 + 5000, true},
		"an error after the output": {`data: {"choices":[{"delta":{"content":"Hi"}}]}` + "\n\n" + failure, 28, true},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, priced, "limits: [tokens]", respondWith(c.response))
			g.send(g.post("/v1/messages", padded(100, `"model":"small-1","max_tokens":4000`)))
			g.expectUsed("tokens", c.want)
			if want := fmt.Sprintf(`"estimated":%v`, c.isEstimated); !strings.Contains(g.log.String(), want) {
				t.Errorf("the log lacks %s:\n%s", want, g.log)
			}
		})
	}
}

func TestAClientThatLeavesPaysForTheModelsWork(t *testing.T) {
	const stay = 100 * time.Millisecond
	for _, isStream := range []bool{false, true} {
		t.Run(fmt.Sprint("stream ", isStream), func(t *testing.T) {
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			g := start(t, tokens, "limits: [tokens]", func(_ http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				time.AfterFunc(stay, leave)
				<-r.Context().Done()
			})
			began := time.Now()
			g.finish(func() {
				body := padded(100, fmt.Sprint(`"max_tokens":50000,"stream":`, isStream))
				if response, err := g.Client.Do(g.post(chatPath, body).WithContext(ctx)); err == nil {
					response.Body.Close()
				}
			})
			least, most := 50_100, 50_100
			if isStream {
				least = 100 + int(200*stay.Seconds())
				most = 101 + int(200*time.Since(began).Seconds())
			}
			if got := g.limiter.used("tokens"); got < least || got > most {
				t.Errorf("the call has cost %d, want %d to %d", got, least, most)
			}
		})
	}
}

func TestChangingTheSessionOfAnAgentCostsNothing(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", respondWith(usage))
	g.send(g.post("/v1/agents/sessions/sess_1", `{"agent":{"model":"large-1"},"spend_control":null}`))
	g.expectUsed("tokens", 0)
}
