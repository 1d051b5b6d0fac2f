package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// program is meshgw-events as a user starts it.
type program struct {
	t    *testing.T
	url  string
	stop func()
}

func start(t *testing.T, args ...string) *program {
	t.Helper()
	listen := address(freePort(t))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, append([]string{"--listen", listen}, args...)) }()
	p := &program{t: t, url: "http://" + listen}
	stopped := false
	p.stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(p.stop)
	poll.Within(t, patience, "it listens", func() error {
		c, err := net.Dial("tcp", listen)
		if err == nil {
			err = c.Close()
		}
		return err
	})
	return p
}

// response is what tests look at.
type response struct {
	status int
	header http.Header
	body   string
}

// post sends a request; header has lines like "Name: value".
func (p *program) post(path, body string, header ...string) response {
	p.t.Helper()
	return p.do(http.MethodPost, path, strings.NewReader(body), header...)
}

func (p *program) do(method, path string, body io.Reader, header ...string) response {
	p.t.Helper()
	req, err := http.NewRequest(method, p.url+path, body)
	if err != nil {
		p.t.Fatal(err)
	}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return response{resp.StatusCode, resp.Header, string(bytes.TrimSpace(text))}
}

func (r response) want(t *testing.T, status int, text string) {
	t.Helper()
	if r.status != status || !strings.Contains(r.body, text) {
		t.Errorf("got %d %s, want %d %s", r.status, r.body, status, text)
	}
}

func freePort(tb testing.TB) int {
	tb.Helper()
	return rig.FreePort(tb)
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// patience is how long a test waits. RabbitMQ alone takes a minute to start on a busy machine.
const patience = 2 * time.Minute

// lettersAsTyped runs "meshgw-events letters" with args, and writes its output to out.
func lettersAsTyped(ctx context.Context, args []string, out io.Writer) error {
	return cli.Execute(ctx, rootCommand(), append([]string{"letters"}, args...), out, io.Discard)
}
