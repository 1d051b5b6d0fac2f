package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// oneWorker is a server that handles one connection after the other. It answers /report, and ends /stream, when it is
// told to.
type oneWorker struct {
	url, name string
	begun     atomic.Int64 // long requests
	release   chan struct{}
}

func startOneWorker(t *testing.T, name string) *oneWorker {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &oneWorker{url: "http://" + listener.Addr().String(), name: name, release: make(chan struct{})}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			w.serve(c)
		}
	}()
	t.Cleanup(func() {
		_ = listener.Close()
		<-ended
	})
	return w
}

func (w *oneWorker) serve(c net.Conn) {
	defer c.Close()
	r, err := http.ReadRequest(bufio.NewReader(c))
	if err != nil {
		return
	}
	head := "HTTP/1.1 200 OK\r\nconnection: close\r\nx-upstream: " + w.name + "\r\n\r\n"
	switch r.URL.Path {
	case "/stream":
		_, _ = io.WriteString(c, head)
		head = "end"
		fallthrough
	case "/report":
		w.begun.Add(1)
		<-w.release
	}
	_, _ = io.WriteString(c, head)
}

// A server with one worker answers nobody while it works for one node. The other nodes must not take
// it for hung: its users would lose their sessions.
func TestAServerThatIsBusyForAnotherNodeKeepsItsUsers(t *testing.T) {
	for _, long := range []string{"/report", "/stream"} {
		t.Run(long[1:], func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			servers := map[string]*oneWorker{"s0": startOneWorker(t, "s0"), "s1": startOneWorker(t, "s1")}
			a := w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil,
				"upstreams: [{name: o, endpoints: [%q, %q], balance: {sticky: {}}}]\nroutes: [{name: o, upstream: o}]\n", servers["s0"].url, servers["s1"].url)))
			b := w.start("b", "--join", a.listen.Gossip)
			allSee(t, a, b)
			var who, cookie string
			eventually(t, "both nodes serve", func() (err error) {
				if who, cookie, err = a.visit(""); err != nil {
					return err
				}
				got, _, err := b.visit(cookie)
				if err == nil && got != who {
					err = errors.New("b does not know the cookie")
				}
				return err
			})
			busy := servers[who]
			report, click := make(chan error, 1), make(chan error, 1)
			go func() {
				req, _ := http.NewRequest(http.MethodGet, "http://"+a.listen.HTTP+long, http.NoBody)
				req.Header.Set("cookie", cookie)
				resp, err := client.Do(req)
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body)
					_ = resp.Body.Close()
				}
				report <- err
			}()
			eventually(t, "the long request begins", func() error {
				if busy.begun.Load() == 0 {
					return errors.New("not yet")
				}
				return nil
			})
			go func() {
				got, _, err := b.visit(cookie)
				if err == nil && got != who {
					err = fmt.Errorf("a user of %s was sent to %s", who, got)
				}
				click <- err
			}()
			select {
			case err := <-click:
				t.Errorf("answered while the server was busy: %v", err)
				click <- err
			case <-time.After(2 * time.Second):
			}
			close(busy.release)
			if err := errors.Join(<-report, <-click); err != nil {
				t.Error(err)
			}
			if n := servers["s0"].begun.Load() + servers["s1"].begun.Load(); n != 1 {
				t.Errorf("the long request was begun %d times", n)
			}
			if strings.Contains(b.log.String(), "stalled") {
				t.Error("the server was taken for frozen")
			}
		})
	}
}
