//go:build root

package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var downloadSize = flag.Int("download", sized(2<<20, 10_000_000), "bytes of each download that outlives restarts")

const (
	downloads    = 40      // at once
	lineSpeed    = 4e6 / 8 // bytes/s of each client's line
	lineBuffered = 64 << 10
)

// Three nodes restart one after the other, while clients of all kinds download over ordinary lines: each
// file arrives whole.
func TestDownloadsOutliveRestarts(t *testing.T) {
	w := newWorld(t)
	w.certificate("edge.crt", "edge.key")
	file := w.routeFile("routes.yaml", "/", "http://"+startFileServer(t, *downloadSize))
	settings := w.save("slow.yaml", []byte("drain: {accept_for: 1s, finish_in: 60s}\n"))
	start := func(name, plain, secure string, flags ...string) *process {
		return w.start(name, append([]string{
			"--config", settings, "--http", plain, "--https", secure,
			"--tls-cert", filepath.Join(w.dir, "edge.crt"), "--tls-key", filepath.Join(w.dir, "edge.key"), "--routes", file,
		}, flags...)...)
	}
	balancers := [2]*slowBalancer{newSlowBalancer(t, lineSpeed), newSlowBalancer(t, lineSpeed)} // for HTTP and HTTPS
	nodes := make([]*process, 3)
	for i := range nodes {
		var join []string
		if i > 0 {
			join = []string{"--join", nodes[0].listen.Gossip}
		}
		nodes[i] = start(fmt.Sprintf("n%d", i), freePort(t), freePort(t), join...)
		balancers[0].set(i, nodes[i].listen.HTTP)
		balancers[1].set(i, nodes[i].listen.HTTPS)
	}
	serve(t, nodes...)

	clients := downloaders(t, "http://"+balancers[0].addr+"/", "https://"+balancers[1].addr+"/")
	stop, counts := make(chan struct{}), make([]atomic.Int64, len(clients))
	var all sync.WaitGroup
	for i := range downloads {
		all.Go(func() {
			c := clients[i%len(clients)]
			for {
				if n, err := c.download(t.Context()); err != nil || n != *downloadSize {
					t.Errorf("%s got %d of %d bytes: %v", c.name, n, *downloadSize, err)
				}
				counts[i%len(clients)].Add(1)
				select {
				case <-stop:
					return
				default:
				}
			}
		})
	}
	for i, node := range nodes {
		balancers[0].set(i, "") // as a load balancer that asks /readyz does
		balancers[1].set(i, "")
		began := time.Now()
		node.terminate()
		if code := node.endWithin(2 * time.Minute); code != 0 {
			t.Errorf("%s ended with %d", node.name, code)
		}
		t.Logf("%s took %v to stop", node.name, time.Since(began).Round(time.Millisecond))
		next := start(node.name, node.listen.HTTP, node.listen.HTTPS, "--join", nodes[(i+1)%len(nodes)].listen.Gossip)
		nodes[i] = next
		serve(t, next)
		balancers[0].set(i, next.listen.HTTP)
		balancers[1].set(i, next.listen.HTTPS)
	}
	close(stop)
	all.Wait()
	for i, c := range clients {
		t.Logf("%-28s %d downloads", c.name, counts[i].Load())
	}
}

func startFileServer(t *testing.T, size int) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", ownAddress(endpointPort))
	if err != nil {
		t.Fatal(err)
	}
	file := strings.Repeat("0123456789abcdef", size/16+1)[:size]
	server := &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" { // a page for browsers
			return
		}
		w.Header().Set("Content-Length", strconv.Itoa(size))
		_, _ = io.WriteString(w, file)
	})}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return ln.Addr().String()
}

// A slowBalancer passes connections on to nodes in turn. What the nodes send arrives at the speed of an
// ordinary line, with little in between.
type slowBalancer struct {
	addr  string
	speed float64

	mu    sync.Mutex // guards the rest
	nodes [3]string  // empty = out of rotation
	turn  int
}

func newSlowBalancer(t *testing.T, speed float64) *slowBalancer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &slowBalancer{addr: ln.Addr().String(), speed: speed}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			all.Go(func() { b.pass(t, client.(*net.TCPConn)) })
		}
	})
	t.Cleanup(func() { ln.Close(); all.Wait() })
	return b
}

func (b *slowBalancer) set(i int, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes[i] = addr
}

func (b *slowBalancer) next() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		b.turn++
		if addr := b.nodes[b.turn%len(b.nodes)]; addr != "" {
			return addr
		}
	}
}

// pass connects both sides until they have ended. A reset is passed on as one.
func (b *slowBalancer) pass(t *testing.T, client *net.TCPConn) {
	defer client.Close()
	c, err := net.Dial("tcp", b.next())
	if err != nil {
		t.Error(err)
		return
	}
	node := c.(*net.TCPConn)
	defer node.Close()
	_ = node.SetReadBuffer(lineBuffered)
	up := make(chan struct{})
	go func() {
		defer close(up)
		_, _ = io.Copy(node, client)
		_ = node.CloseWrite()
	}()
	began, sent, piece := time.Now(), 0, make([]byte, 16<<10)
	for err == nil {
		var n int
		n, err = node.Read(piece)
		if _, writeErr := client.Write(piece[:n]); writeErr != nil {
			break
		}
		sent += n
		time.Sleep(time.Until(began.Add(time.Duration(float64(sent) / b.speed * float64(time.Second)))))
	}
	if !errors.Is(err, io.EOF) {
		_ = client.SetLinger(0)
		_ = client.Close()
	}
	_ = client.CloseWrite()
	<-up
}

// A downloader is a client that returns how many bytes it got of a file.
type downloader struct {
	name     string
	download func(ctx context.Context) (int, error)
}

// downloaders are clients of all kinds. Those of a kind may share connections.
func downloaders(t *testing.T, plain, secure string) (all []downloader) {
	t.Helper()
	for _, version := range []string{"HTTP/1.1", "HTTP/2"} {
		for _, url := range []string{plain, secure} {
			all = append(all, downloader{"Go, " + version + name(url), goDownload(t, version, url)})
			flag := "--http1.1"
			if version == "HTTP/2" {
				flag = "--http2-prior-knowledge"
			}
			all = append(all, downloader{"curl, " + version + name(url), programDownload("curl", "-sSk", flag, url)})
		}
	}
	all = append(all,
		downloader{"Node, HTTP/1.1", programDownload("node", "-e", nodeHTTP1, plain)},
		downloader{"Node, HTTP/1.1, TLS", programDownload("node", "-e", nodeHTTP1, secure)},
		downloader{"Node, HTTP/2", programDownload("node", "-e", nodeHTTP2, plain)},
		downloader{"Node, HTTP/2, TLS", programDownload("node", "-e", nodeHTTP2, secure)},
	)
	browser := startBrowser(t, chromedp.Flag("ignore-certificate-errors", true))
	for _, url := range []string{plain, secure} {
		all = append(all, downloader{"Chromium" + name(url), browserDownload(t, browser, url)})
	}
	return all
}

func name(url string) string {
	if strings.HasPrefix(url, "https") {
		return ", TLS"
	}
	return ""
}

func goDownload(t *testing.T, version, url string) func(context.Context) (int, error) {
	t.Helper()
	return func(ctx context.Context) (int, error) {
		speaks := new(http.Protocols)
		speaks.SetHTTP1(version == "HTTP/1.1")
		speaks.SetHTTP2(version == "HTTP/2")
		speaks.SetUnencryptedHTTP2(version == "HTTP/2")
		transport := &http.Transport{Protocols: speaks, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // it signs itself
		defer transport.CloseIdleConnections()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		if err != nil {
			return 0, err
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return 0, err
		}
		defer resp.Body.Close()
		n, err := io.Copy(io.Discard, resp.Body)
		return int(n), err
	}
}

// programDownload runs a program that writes the file to its standard output.
func programDownload(program string, args ...string) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) {
		cmd := exec.CommandContext(ctx, program, args...)
		var complaint strings.Builder
		cmd.Stderr = &complaint
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return 0, err
		}
		n, err := io.Copy(io.Discard, bufio.NewReader(out))
		if err = errors.Join(err, cmd.Wait()); err != nil {
			err = fmt.Errorf("%w: %s", err, complaint.String())
		}
		return int(n), err
	}
}

const (
	nodeHTTP1 = `
		const url = process.argv[1]
		require(url.startsWith('https') ? 'https' : 'http').get(url, { rejectUnauthorized: false }, (r) => {
			r.on('error', (e) => { throw e })
			r.pipe(process.stdout)
		})`
	nodeHTTP2 = `
		const session = require('http2').connect(process.argv[1], { rejectUnauthorized: false })
		const stream = session.request({ ':path': '/' })
		stream.on('error', (e) => { throw e })
		stream.on('end', () => session.close())
		stream.pipe(process.stdout)`
)

// browserDownload downloads in a tab of its own. The page is one of the same site.
func browserDownload(t *testing.T, browser context.Context, url string) func(context.Context) (int, error) {
	t.Helper()
	page := openTab(browser, t, url+"page", 800, 600)
	return func(context.Context) (int, error) {
		const fetch = "fetch('/?' + Math.random()).then((r) => r.arrayBuffer()).then((b) => b.byteLength)"
		return chromedp.Run(page.ctx, chromedp.Evaluate[int](fetch, chromedp.EvalAwaitPromise))
	}
}
