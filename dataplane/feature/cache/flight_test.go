package cache_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

// held counts the requests that have reached the service or wait for a fetch. It only grows while the service blocks.
func (g *gateway) held() int64 { return g.fetches.Load() + g.waiting() }

// crowd sends n requests, and returns when all of them are held. The result waits for their answers.
func (g *gateway) crowd(n int, lines func(i int) []string) func() []answer {
	before, answers := g.held(), make([]answer, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { answers[i] = g.send("GET", "/a", lines(i)...) })
	}
	poll.Until(g.t, "all requests are held", func() bool { return g.held() >= before+int64(n) })
	return func() []answer {
		all.Wait()
		return answers
	}
}

func noHeaders(int) []string { return nil }

func TestRequestsThatArriveTogetherShareOneFetchForEachVariant(t *testing.T) {
	release := make(chan struct{})
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		<-release
		with(oneMinute, "Vary: Color", "Color: "+r.Header.Get("Color"))(w, r)
	})
	answers := g.crowd(60, func(i int) []string { return []string{fmt.Sprint("Color: ", i%3)} })
	close(release)
	for i, a := range answers() {
		equal(t, "color", a.header.Get("Color"), fmt.Sprint(i%3))
	}
	equal(t, "fetches", g.fetches.Load(), 3)
}

func TestRequestsDoNotQueueBehindAPrivateResponse(t *testing.T) {
	const n = 10
	release := make(chan struct{})
	var rest sync.WaitGroup
	rest.Add(n - 1)
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		<-release
		if w.Header().Get("Fetch") != "1" {
			rest.Done()
			rest.Wait() // all other requests are at the service at the same time
		}
		with("Cache-Control: private", "User: "+r.Header.Get("User"))(w, r)
	})
	answers := g.crowd(n, func(i int) []string { return []string{fmt.Sprint("User: ", i)} })
	close(release)
	for i, a := range answers() {
		equal(t, "user", a.header.Get("User"), fmt.Sprint(i))
	}
}

// leaver sends a request for /a over HTTP/2, which reports at once that the client has left. The result makes the
// client leave, and returns when the gateway has noticed that.
func (g *gateway) leaver() (leave func()) {
	h2 := &http.Transport{Protocols: new(http.Protocols), MaxConnsPerHost: 1}
	h2.Protocols.SetUnencryptedHTTP2(true)
	ctx, cancel := context.WithCancel(context.Background())
	var client sync.WaitGroup
	before := g.held()
	client.Go(func() {
		if resp, err := h2.RoundTrip(g.request(ctx, "GET", "/a")); err == nil {
			_, _ = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
		}
	})
	poll.Until(g.t, "the request is held", func() bool { return g.held() > before })
	return func() {
		defer h2.CloseIdleConnections()
		cancel()
		client.Wait()
		resp, err := h2.RoundTrip(g.request(context.Background(), "OPTIONS", "/", "Max-Forwards: 0")) // follows the reset
		must(g.t, err)
		resp.Body.Close()
	}
}

func TestAFetchGoesOnForOtherRequestsIfItsClientLeaves(t *testing.T) {
	for _, leavesDuring := range []string{"headers", "body"} {
		t.Run(leavesDuring, func(t *testing.T) {
			release := make(chan struct{})
			rest := strings.Repeat("x", 200<<10)
			g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
				with(oneMinute)(w, r)
				if leavesDuring == "body" {
					w.(http.Flusher).Flush()
				}
				<-release
				_, _ = io.WriteString(w, rest)
			})
			leave := g.leaver()
			answers := g.crowd(10, noHeaders)
			leave()
			close(release)
			for _, a := range answers() {
				equal(t, "body is complete", a.body == "/a"+rest, true)
			}
			equal(t, "fetches", g.fetches.Load(), 1)
		})
	}
}

func TestAFetchEndsWhenTheLastClientHasLeft(t *testing.T) {
	var canceled atomic.Bool
	g := start(t, plain, func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		canceled.Store(true)
	})
	first, second := g.leaver(), g.leaver()
	first()
	second()
	poll.Until(t, "the service's request is canceled", canceled.Load)
}

func TestAnotherRequestTakesOverIfTheFirstResponseIsCutOff(t *testing.T) {
	release := make(chan struct{})
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute)(w, r)
		if w.Header().Get("Fetch") == "1" {
			<-release
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
	})
	defer g.leaver()()
	answers := g.crowd(10, noHeaders)
	close(release)
	for _, a := range answers() {
		equal(t, "body", a.body, "/a")
	}
	equal(t, "fetches", g.fetches.Load(), 2)
}

func TestAStreamIsNotHeldBack(t *testing.T) {
	release := make(chan struct{})
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute)(w, r)
		w.(http.Flusher).Flush()
		<-release
		_, _ = io.WriteString(w, " and the rest")
	})
	resp, err := g.Client.Do(g.request(t.Context(), "GET", "/a"))
	must(t, err)
	defer resp.Body.Close()
	_, err = io.ReadFull(resp.Body, make([]byte, len("/a")))
	close(release)
	must(t, err)
	_, err = io.ReadAll(resp.Body)
	must(t, err)
	equal(t, "stored body", g.expect("hit", "/a").body, "/a and the rest")
}

func TestAFetchThatBeganBeforeAPurgeIsNeitherStoredNorShared(t *testing.T) {
	release := make(chan struct{})
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		<-release
		with(oneMinute, "Cache-Tag: product-42")(w, r)
	})
	before := g.crowd(1, noHeaders)
	g.purge(api.PurgeRequest{Tags: []string{"product-42"}})
	after := g.crowd(5, noHeaders)
	close(release)
	equal(t, "fetch of the earlier request", before()[0].header.Get("Fetch"), "1")
	for _, a := range append(after(), g.expect("hit", "/a")) {
		equal(t, "fetch of a later request", a.header.Get("Fetch"), "2")
	}
}
