package proxy_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/poll"
)

// startFilms starts an endpoint that responds to /film with a huge body, to /ballast never, and otherwise with a page.
func startFilms(t *testing.T) string {
	t.Helper()
	piece := make([]byte, 256<<10)
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/film":
			w.Header().Set("Content-Length", "100000000000")
			for err := error(nil); err == nil; {
				_, err = w.Write(piece)
			}
		case "/ballast":
			<-t.Context().Done()
		default:
			w.(http.Flusher).Flush()
			time.Sleep(time.Millisecond)
			io.WriteString(w, "page")
		}
	}))
	t.Cleanup(up.Close)
	return addressOf(up.URL)
}

// clientOver returns a client with a connection of its own.
func clientOver(t *testing.T, protocol string) *http.Client {
	t.Helper()
	transport := &http.Transport{
		ForceAttemptHTTP2: protocol == "HTTP/2",
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		HTTP2:             &http.HTTP2Config{MaxReceiveBufferPerStream: 256 << 10},
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// beginGet returns the status and the unread body of a response.
func beginGet(t *testing.T, c *http.Client, url string) (status int, body io.Reader) {
	t.Helper()
	response, err := c.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response.StatusCode, response.Body
}

func mustRead(t *testing.T, body io.Reader, n int64) {
	t.Helper()
	if _, err := io.CopyN(io.Discard, body, n); err != nil {
		t.Fatalf("the download was cut: %v", err)
	}
}

// withRoomForPages returns a configuration in which a request for /ballast leaves room for pages, but not for downloads.
func withRoomForPages() dataplane.Config {
	ballast := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
		if string(x.Path) == "/ballast" {
			x.Memory.Add(72 << 20)
		}
		return nil
	}}
	return dataplane.Config{MemoryBudget: 100 << 20, Features: []feature.Feature{ballast}}
}

// outlastSilentClients makes memory short, and returns once the gateway at base has disconnected two silent clients in
// a row. By then it has disconnected every earlier client that it takes for stalled.
func (g *gateway) outlastSilentClients(t *testing.T, base string) {
	t.Helper()
	go clientOver(t, "HTTP/1.1").Get(base + "/ballast") // it gets no response
	for evicted := 1; evicted <= 2; evicted++ {
		io.WriteString(g.dial(t), "\x16")
		poll.Until(t, "a silent client is disconnected", func() bool {
			return int(g.tally(t, "meshgw_connections_closed_total", "slow")) >= evicted
		})
	}
}

func TestASteadyDownloadOutlastsAShortageOfMemory(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ scheme, protocol string }{{"http", "HTTP/1.1"}, {"https", "HTTP/1.1"}, {"https", "HTTP/2"}} {
		t.Run(tt.scheme+" "+tt.protocol, func(t *testing.T) {
			t.Parallel()
			var secure *tls.Config
			if tt.scheme == "https" {
				secure = serverTLS(t)
			}
			g := startSecureGateway(t, withRoomForPages(), toUpstream(startFilms(t)), secure)
			base := tt.scheme + "://" + g.addr
			_, film := beginGet(t, clientOver(t, tt.protocol), base+"/film")
			mustRead(t, film, 500_000) // enough for a minute

			g.outlastSilentClients(t, base)
			other := clientOver(t, tt.protocol)
			for path, want := range map[string]int{"/film": 503, "/page": 200} {
				status, body := beginGet(t, other, base+path)
				if status != want {
					t.Fatalf("%s got %d, want %d", path, status, want)
				}
				io.Copy(io.Discard, body)
			}
			mustRead(t, film, 16<<20)
		})
	}
}

func TestASteadyDownloadOutlastsAShortageOfMemoryInAnotherRegion(t *testing.T) {
	t.Parallel()
	spec := inUS(startFilms(t))
	cfg := withRoomForPages()
	cfg.Node, cfg.Region = "us-1", "us"
	eu, us := startLinked(t, "eu-1", "eu", spec, nil), startLinkedWith(t, cfg, spec, nil)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
	_, film := beginGet(t, clientOver(t, "HTTP/1.1"), "http://"+eu.addr+"/film")
	mustRead(t, film, 500_000)
	us.outlastSilentClients(t, "http://"+us.addr)
	mustRead(t, film, 32<<20)
}

func TestTheBufferForAnEndpointFollowsTheSpeedOfTheDownload(t *testing.T) {
	t.Parallel()
	for _, protocol := range bothProtocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			var toEndpoint windowClamps
			cfg := dataplane.Config{MemoryBudget: 50 << 20, Dial: toEndpoint.dial} // too little for a boost
			g := startSecureGateway(t, cfg, toUpstream(startFilms(t)), serverTLS(t))
			_, film := beginGet(t, clientOver(t, protocol), "https://"+g.addr+"/film")
			held := func() int64 {
				toEndpoint.mu.Lock()
				defer toEndpoint.mu.Unlock()
				return socket.Memory(socket.Raw(toEndpoint.conns[0]))
			}
			poll.Until(t, "a fast download has a large buffer", func() bool {
				mustRead(t, film, 2<<20)
				return held() > 256<<10
			})
			poll.Until(t, "a slow download has a small buffer", func() bool {
				mustRead(t, film, 64<<10)
				time.Sleep(80 * time.Millisecond)
				return held() < 140<<10
			})
		})
	}
}
