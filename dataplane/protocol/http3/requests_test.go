package http3_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"testing"

	"github.com/quic-go/quic-go/quicvarint"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestBodiesArriveUnchanged(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	client := g.client()
	for _, size := range []int{0, 1, 4000, 16 << 10, 16<<10 + 1, 1 << 20} {
		want := strings.Repeat("0123456", size/7+1)[:size]
		for name, body := range map[string]io.Reader{"with a length": strings.NewReader(want), "without a length": io.MultiReader(strings.NewReader(want))} {
			response, got, err := send(client, g.request(http.MethodPost, "/", body))
			if err != nil || got != want {
				t.Fatalf("%d bytes %s: got %d bytes and the error %v", size, name, len(got), err)
			}
			if h := response.Header; h.Get("Got-Via") != "3 meshgw-a" || h.Get("Got-Client") != "127.0.0.1" || h.Get("X-Meshgw-Node") != "a" || h.Get("X-Request-Id") == "" {
				t.Errorf("%d bytes %s: got the headers %v", size, name, h)
			}
		}
	}
}

func TestTrailersPassInBothDirections(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Trailer", "Checksum")
		io.Copy(w, r.Body)
		w.Header().Set("Checksum", "after "+r.Trailer.Get("Checksum"))
	})})
	r := g.request(http.MethodPost, "/", io.MultiReader(strings.NewReader("body")))
	r.Trailer = http.Header{"Checksum": {"1234"}}
	response, body, err := send(g.client(), r)
	check(t, err)
	if got := response.Trailer.Get("Checksum"); body != "body" || got != "after 1234" {
		t.Errorf("got the body %q and the trailer %q", body, got)
	}
}

func TestInterimResponsesReachTheClient(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Link", "</app.css>; rel=preload")
		w.WriteHeader(http.StatusEarlyHints)
		w.WriteHeader(http.StatusOK)
	})})
	var link string
	r := g.request(http.MethodGet, "/", nil)
	trace := &httptrace.ClientTrace{Got1xxResponse: func(_ int, h textproto.MIMEHeader) error { link = h.Get("Link"); return nil }}
	if _, _, err := send(g.client(), r.WithContext(httptrace.WithClientTrace(r.Context(), trace))); err != nil || link == "" {
		t.Errorf("got the link %q and the error %v", link, err)
	}
}

func TestAClientThatExpectsContinueIsAskedForItsBody(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	stream := begin(t, g.connect(), head("POST", "shop.test", "expect", "100-continue", "content-length", "4"))
	want := fields(":status", "100")
	got := make([]byte, len(want))
	if _, err := io.ReadFull(stream, got); err != nil || string(got) != want {
		t.Fatalf("got %q and the error %v, want 100 Continue", got, err)
	}
	io.WriteString(stream, data("body"))
	stream.Close()
	if got := outcome(stream); got != "200" {
		t.Errorf("got %s, want 200", got)
	}
}

func TestAResponseThatIsCutOffResetsTheStream(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "the first half")
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	})})
	if got := ask(t, g.connect(), head("GET", "shop.test")); got != "reset 0x102" {
		t.Errorf("got %s, want H3_INTERNAL_ERROR", got)
	}
}

func TestALoginOfTheConnectionFallsBackToHTTP1(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("WWW-Authenticate", "NTLM")
		w.WriteHeader(http.StatusUnauthorized)
	})})
	if got := ask(t, g.connect(), head("GET", "shop.test")); got != "reset 0x110" {
		t.Errorf("got %s, want H3_VERSION_FALLBACK", got)
	}
	if got := ask(t, g.connect(), head("POST", "shop.test")+data("not every browser repeats this after a reset")); got != "421" {
		t.Errorf("a POST got %s, want 421", got)
	}
	r := g.request(http.MethodGet, "/", nil)
	r.URL.Host = g.tcp.String()
	response, _, err := send(&http.Transport{TLSClientConfig: g.trusting.Clone(), DisableKeepAlives: true}, r)
	check(t, err)
	if h := response.Header; h.Get("Alt-Svc") != "clear" || h.Get("WWW-Authenticate") != "NTLM" {
		t.Errorf("got the headers %v over HTTP/1.1, want the challenge and Alt-Svc: clear", h)
	}
}

func TestEventsArriveAtOnceAndACancelReachesTheService(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	g := start(t, proxytest.Config{Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "data: 1\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(ended)
	})})
	r := g.request(http.MethodGet, "/", nil)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	response, err := g.client().RoundTrip(r.WithContext(ctx))
	check(t, err)
	defer response.Body.Close()
	_, err = io.ReadFull(response.Body, make([]byte, len("data: 1\n\n")))
	check(t, err)
	cancel()
	select {
	case <-ended:
	case <-r.Context().Done():
		t.Fatal("the service still has the request")
	}
	poll.Until(t, "the request has ended", func() bool { return g.Server.Load().Inflight == 0 })
}

// withBase replaces the Delta Base in a HEADERS frame.
func withBase(headers, base string) string {
	_, size, _ := quicvarint.Parse([]byte(headers[1:]))
	return frame(1, "\x00"+base+headers[1+size+2:])
}

func TestBadRequestsAreRejected(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	get, post := head("GET", "shop.test"), head("POST", "shop.test")
	large := strings.Repeat("x", 40<<10)
	for name, test := range map[string]struct{ frames, want string }{
		"unknown frames are ignored":      {frame(0x21, "a") + post + frame(0x21, "b") + data("") + data("c"), "200"},
		"a QPACK Base":                    {withBase(get, "\x05"), "200"},
		"a large QPACK Base":              {withBase(get, "\x7f\x81\x01"), "200"},
		"a negative QPACK Base":           {withBase(get, "\x81"), "closed 0x200"},
		"half a QPACK Base":               {frame(1, "\x00\x7f\x81"), "closed 0x200"},
		"a connection header":             {head("GET", "shop.test", "transfer-encoding", "chunked"), "400"},
		"two hosts":                       {head("GET", "shop.test", "host", "vault.test"), "400"},
		"two lengths":                     {head("POST", "shop.test", "content-length", "1", "content-length", "1") + data("a"), "400"},
		"a short body":                    {head("POST", "shop.test", "content-length", "2") + data("a"), "400"},
		"a long body":                     {head("POST", "shop.test", "content-length", "1") + data("ab"), "400"},
		"a body despite a length of zero": {head("POST", "shop.test", "content-length", "0") + data("a"), "400"},
		"a long streamed body":            {head("POST", "shop.test", "content-length", "40961") + data(large) + data("ab"), "400"},
		"a short streamed body":           {head("POST", "shop.test", "content-length", "40961") + data(large), "400"},
		"a large head":                    {head("GET", "shop.test", "cookie", large), "431"},
		"CONNECT":                         {fields(":method", "CONNECT", ":authority", "shop.test:443"), "405"},
		"a line break in a value":         {head("GET", "shop.test", "a", "b\r\nc: d"), "reset 0x10e"},
		"a capital in a name":             {head("GET", "shop.test", "Name", "b"), "reset 0x10e"},
		"no path":                         {fields(":method", "GET", ":scheme", "https", ":authority", "shop.test"), "reset 0x10e"},
		"no head":                         {"", "reset 0x10d"},
		"data before the head":            {data("a") + get, "closed 0x105"},
		"data after the trailers":         {post + fields("a", "b") + data("c"), "closed 0x105"},
		"settings in a request":           {post + frame(4, ""), "closed 0x105"},
		"half a frame":                    {get[:len(get)-1], "closed 0x106"},
		"a reference to a dynamic header": {frame(1, "\x01\x00\x80"), "closed 0x200"},
	} {
		if got := ask(t, g.connect(), test.frames); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestABadControlStreamClosesTheConnection(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	for name, test := range map[string]struct{ bytes, want string }{
		"no settings":             {"\x00" + frame(7, "\x00"), "closed 0x10a"},
		"a setting of HTTP/2":     {"\x00" + frame(4, "\x02\x00"), "closed 0x109"},
		"a setting is cut off":    {"\x00" + frame(4, "\x06"), "closed 0x106"},
		"two settings frames":     {"\x00" + frame(4, "") + frame(4, ""), "closed 0x105"},
		"it ends":                 {"\x00" + frame(4, "\x06\x01"), "closed 0x104"},
		"an empty GOAWAY":         {"\x00" + frame(4, "") + frame(7, ""), "closed 0x106"},
		"a rising GOAWAY":         {"\x00" + frame(4, "") + frame(7, "\x00") + frame(7, "\x04"), "closed 0x108"},
		"fewer push IDs":          {"\x00" + frame(4, "") + frame(13, "\x04") + frame(13, "\x00"), "closed 0x108"},
		"an unknown push":         {"\x00" + frame(4, "") + frame(3, "\x00"), "closed 0x108"},
		"valid IDs, then it ends": {"\x00" + frame(4, "") + frame(13, "\x04") + frame(7, "\x04") + frame(7, "\x00"), "closed 0x104"},
		"a dynamic table":         {"\x02\x21", "closed 0x201"},
		"no table, then it ends":  {"\x02\x20", "closed 0x104"},
		"an insert count":         {"\x03\x00", "closed 0x202"},
		"cancels, then it ends":   {"\x03\x44\x7f\x81\x01\x40", "closed 0x104"},
		"a push":                  {"\x01", "closed 0x103"},
	} {
		conn := g.connect()
		stream, err := conn.OpenUniStream()
		check(t, err)
		io.WriteString(stream, test.bytes)
		stream.Close()
		_, err = conn.AcceptStream(patient(t))
		if got := describe(err); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestAClientCanFinishAnUploadThatWasAnsweredEarly(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Routes: `routes: [{name: closed, respond: {status: 403}}]`})
	stream := begin(t, g.connect(), head("POST", "shop.test"))
	_, err := io.WriteString(stream, data(strings.Repeat("x", 4<<20)))
	check(t, err)
	stream.Close()
	if got := outcome(stream); got != "403" {
		t.Errorf("got %s, want 403", got)
	}
}
