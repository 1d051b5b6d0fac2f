package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/test/poll"
)

// stored returns the messages of a stream.
func stored(t *testing.T, s *natsServer, name string) []*jetstream.RawStreamMsg {
	t.Helper()
	conn, err := nats.Connect(s.url())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := js.Stream(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	var all []*jetstream.RawStreamMsg
	for seq := uint64(1); seq <= stream.CachedInfo().State.LastSeq; seq++ {
		msg, err := stream.GetMsg(t.Context(), seq)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, msg)
	}
	return all
}

func TestPublishedOnceTheBrokerHasIt(t *testing.T) {
	t.Parallel()
	nats := startNATS(t, server.Options{})
	p := start(t, "--broker", nats.url())
	p.post("/publish/orders.v1", "hello", "Content-Type: text/plain", "Event-Key: ann").want(t, 202, "")
	event := []string{"Ce-Specversion: 1.0", "Ce-Id: 7", "Ce-Source: /caf%C3%A9", "Ce-Type: order"}
	p.post("/publish/orders.v1", "{}", event...).want(t, 202, "")
	p.post("/publish/orders.v1", "{}", event...).want(t, 202, "") // the client has not heard the first time
	got := stored(t, nats, "orders_v1")
	if len(got) != 2 || string(got[0].Data) != "hello" || got[0].Header.Get("ce-datacontenttype") != "text/plain" || got[1].Header.Get("ce-source") != "/caf%C3%A9" {
		t.Errorf("stored %v", got)
	}

	nats.stop()
	r := p.post("/publish/orders.v1", "lost?")
	r.want(t, 503, "the broker is unavailable")
	if r.header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	poll.Within(t, patience, "it is not ready", func() error {
		if r := p.do(http.MethodGet, "/readyz", nil); r.status != 503 {
			return fmt.Errorf("readyz: %d", r.status)
		}
		return nil
	})
	nats.start()
	poll.Within(t, patience, "events are taken again", func() error {
		if r := p.post("/publish/orders.v1", "back"); r.status != 202 {
			return fmt.Errorf("%d %s", r.status, r.body)
		}
		return nil
	})
	for _, msg := range stored(t, nats, "orders_v1") {
		if string(msg.Data) == "lost?" {
			t.Error("an event was published after its client had got 503")
		}
	}
}

func TestBatchSaysWhatWasTaken(t *testing.T) {
	t.Parallel()
	nats := startNATS(t, server.Options{MaxPayload: 4096})
	p := start(t, "--broker", nats.url())
	event := func(id, key string, size int) string {
		return fmt.Sprintf(`{"specversion":"1.0","id":%q,"source":"s","type":"t","partitionkey":%q,"data":%q}`, id, key, strings.Repeat("x", size))
	}
	const batch = "Content-Type: application/cloudevents-batch+json"
	p.post("/publish/orders", "["+event("1", "a", 1)+","+event("2", "b", 5000)+","+event("3", "b", 1)+","+event("4", "a", 1)+"]", batch).
		want(t, 413, `"taken":[0,3],"refused":[{"event":1,"id":"2","error":"the event is larger than the broker accepts"},{"event":2,"id":"3","error":"an earlier event of its key was not taken"}]`)
	if got := stored(t, nats, "orders"); len(got) != 2 || got[0].Header.Get("Content-Type") != "application/cloudevents+json" {
		t.Errorf("stored %v", got)
	}
	p.post("/publish/orders", "["+event("5", "a", 1)+`,{"id":"6"}]`, batch).want(t, 400, "event 1 of the batch")
	p.post("/publish/orders", "["+event("7", "", 1)+","+event("8", "", 1)+"]", batch).want(t, 202, "")
	if got := stored(t, nats, "orders"); len(got) != 4 {
		t.Errorf("stored %v", got)
	}
}

func TestPublishRefuses(t *testing.T) {
	t.Parallel()
	nats := startNATS(t, server.Options{})
	p := start(t, "--broker", nats.url(), "--max-size", "1000", "--topics", "orders")
	p.post("/publish/orders", strings.Repeat("x", 1000)).want(t, 202, "")
	p.post("/publish/orders", strings.Repeat("x", 1001)).want(t, 413, "larger than 1000 bytes")
	p.do(http.MethodPost, "/publish/orders", io.MultiReader(strings.NewReader(strings.Repeat("x", 1001)))).want(t, 413, "larger than 1000 bytes") // in chunks
	p.post("/publish/others", "").want(t, 404, "not among those of --topics")
	p.post("/publish/orders-dead", "").want(t, 404, "dead letters")
	p.post("/publish/a*", "").want(t, 404, "can't be a topic")
	p.post("/else", "").want(t, 404, "/publish/TOPIC")
	p.do(http.MethodGet, "/publish/orders", nil).want(t, 405, "POST")
	p.post("/publish/orders", "", "Ce-Id: 1").want(t, 400, "specversion is missing")
	p.post("/publish/orders", "", "Content-Type: application/cloudevents+json", "Content-Encoding: br").want(t, 415, "gzip")

	// A client that dies leaves half an event.
	conn, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(conn, "POST /publish/orders HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf")
	_ = conn.(*net.TCPConn).CloseWrite()
	_, _ = io.ReadAll(conn)
	conn.Close()
	if got := stored(t, nats, "orders"); len(got) != 1 {
		t.Errorf("%d events were stored", len(got))
	}
}

func TestClientsNeedATokenIfThereAreSome(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("# shop\nsecret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	nats := startNATS(t, server.Options{})
	p := start(t, "--broker", nats.url(), "--tokens", tokens)
	p.post("/publish/orders", "").want(t, 401, "token")
	p.post("/publish/orders", "", "Authorization: Bearer other").want(t, 401, "token")
	p.post("/publish/orders", "", "Authorization: Bearer secret").want(t, 202, "")
	p.do(http.MethodGet, "/readyz", nil).want(t, 200, "ok")
}

func TestLoginToNATS(t *testing.T) {
	t.Parallel()
	login := filepath.Join(t.TempDir(), "login")
	write := func(text string) {
		if err := os.WriteFile(login, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("shop:old\n")
	nats := startNATS(t, server.Options{Username: "shop", Password: "new"})
	p := start(t, "--broker", nats.url(), "--broker-login", login)
	p.post("/publish/orders", "").want(t, 503, "unavailable")
	write("shop:new\n")
	poll.Within(t, patience, "the new password is used", func() error {
		if r := p.post("/publish/orders", ""); r.status != 202 {
			return fmt.Errorf("%d %s", r.status, r.body)
		}
		return nil
	})
}
