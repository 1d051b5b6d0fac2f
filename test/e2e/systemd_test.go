package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// A serviceManager plays systemd's part for one service: it keeps the descriptors that the service
// stores, and passes them to the next process.
type serviceManager struct {
	w    *world
	path string

	mu     sync.Mutex // guards the rest
	names  []string
	stored []*os.File
}

func newServiceManager(w *world) *serviceManager {
	w.t.Helper()
	dir, err := os.MkdirTemp("/tmp", "notify") // the path of w.dir may be too long for a socket
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	m := &serviceManager{w: w, path: filepath.Join(dir, "notify")}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: m.path, Net: "unixgram"})
	if err != nil {
		w.t.Fatal(err)
	}
	var done sync.WaitGroup
	done.Go(func() {
		for text, rights := make([]byte, 4096), make([]byte, 4096); ; {
			n, more, _, _, err := conn.ReadMsgUnix(text, rights)
			if err != nil {
				return
			}
			m.notified(string(text[:n]), rights[:more])
		}
	})
	w.t.Cleanup(func() {
		conn.Close()
		done.Wait()
		m.forget(func(string) bool { return true })
	})
	return m
}

func (m *serviceManager) notified(state string, rights []byte) {
	name := ""
	for line := range strings.Lines(state) {
		if value, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "FDNAME="); ok {
			name = value
		}
	}
	switch {
	case strings.HasPrefix(state, "FDSTOREREMOVE=1"):
		m.forget(func(stored string) bool { return stored == name })
	case strings.HasPrefix(state, "FDSTORE=1"):
		messages, _ := syscall.ParseSocketControlMessage(rights)
		for i := range messages {
			descriptors, _ := syscall.ParseUnixRights(&messages[i])
			for _, fd := range descriptors {
				m.mu.Lock()
				m.names, m.stored = append(m.names, name), append(m.stored, os.NewFile(uintptr(fd), name))
				m.mu.Unlock()
			}
		}
	}
}

func (m *serviceManager) forget(which func(name string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	var left []*os.File
	for i, name := range m.names {
		if which(name) {
			m.stored[i].Close()
		} else {
			names, left = append(names, name), append(left, m.stored[i])
		}
	}
	m.names, m.stored = names, left
}

// start starts a node as the main process of the service.
func (m *serviceManager) start(name string, args ...string) *process {
	m.w.t.Helper()
	p := m.launch(name, args...)
	p.waitReady()
	return p
}

// launch holds the lock until the process has inherited the descriptors, so that none is closed before.
func (m *serviceManager) launch(name string, args ...string) *process {
	m.w.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.w.launchWith(name, func(p *process) {
		p.cmd.Args = append([]string{"sh", "-c", `LISTEN_PID=$$ exec "$0" "$@"`, p.cmd.Path}, p.cmd.Args[1:]...)
		p.cmd.Path, p.cmd.ExtraFiles = "/bin/sh", m.stored
		p.cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+m.path, "LISTEN_FDS="+strconv.Itoa(len(m.stored)), "LISTEN_FDNAMES="+strings.Join(m.names, ":"))
	}, args...)
}

// Everybody who connects is served, by the old process or the next one, though it is the only node and a
// chat is open.
func TestARestartUnderSystemdRefusesNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	chat := startChat(t)
	m := newServiceManager(w)
	args := []string{"--http", freePort(t), "--routes", w.routeFile("routes.yaml", "/", "http://"+chat)}
	p := m.start("a", args...)
	open, err := net.Dial("tcp", p.listen.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	if _, err = io.WriteString(open, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: k\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	stop := make(chan struct{})
	var visitors sync.WaitGroup
	var longest time.Duration
	served := 0
	visitors.Go(func() {
		transport := &http.Transport{DisableKeepAlives: true}
		for ; ; served++ {
			select {
			case <-stop:
				return
			case <-time.After(10 * time.Millisecond):
			}
			began := time.Now()
			resp, err := (&http.Client{Transport: transport, Timeout: patience}).Get("http://" + p.listen.HTTP + "/")
			if err != nil {
				t.Error(err)
				return
			}
			resp.Body.Close()
			if resp.StatusCode != 200 {
				t.Errorf("status %d", resp.StatusCode)
			}
			longest = max(longest, time.Since(began))
		}
	})
	p.terminate()
	if code := p.end(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	next := m.start("a", args...)
	serve(t, next)
	close(stop)
	visitors.Wait()
	t.Logf("%d requests, the longest took %v", served, longest)

	// It opens other ports where its settings name others, and the old ones are closed.
	next.terminate()
	next.end()
	args[1] = freePort(t)
	moved := m.start("a", args...)
	serve(t, moved)
	eventually(t, "the old port is closed", func() error {
		c, err := net.Dial("tcp", next.listen.HTTP)
		if err != nil {
			return nil
		}
		c.Close()
		return errors.New("it accepts")
	})
}

func TestARestartUnderSystemdLosesNoDNSQuery(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	m := newServiceManager(w)
	args := []string{"--dns", "127.0.0.1:0", "--dns-zone", "gw.example", "--dns-name-servers", "ns.example", "--public-addresses", "192.0.2.1"}
	p := m.start("a", args...)
	s, err := p.status()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second process has to store the sockets again
		p.terminate()
		p.end()
		waiting := map[string]*dns.Conn{}
		for _, network := range []string{"udp", "tcp"} {
			waiting[network] = sendQuery(t, network, s.Listen.DNS, new(dns.Msg).SetQuestion("gw.example.", dns.TypeSOA))
		}
		p = m.start("a", args...)
		for network, conn := range waiting {
			_ = conn.SetDeadline(time.Now().Add(patience))
			if response, err := conn.ReadMsg(); err != nil || len(response.Answer) != 1 {
				t.Fatalf("got %v and the error %v over %s, want an answer", response, err, network)
			}
		}
	}
}

// sendQuery sends a DNS query without waiting for the response.
func sendQuery(t *testing.T, network, address string, query *dns.Msg) *dns.Conn {
	t.Helper()
	conn, err := dns.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.WriteMsg(query); err != nil {
		t.Fatal(err)
	}
	return conn
}

// docker stop and others kill a node some seconds after the signal to stop.
//
//test:http2
func TestANodeThatIsKilledWhileItDrainsHasLeft(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip, "--drain", "1h")
	allSee(t, a, b)
	b.terminate()
	status := func(want string) func() error {
		return func() error {
			s, err := a.status()
			if err != nil {
				return err
			}
			for _, m := range s.Members {
				if m.Name == "b" && m.Status == want {
					return nil
				}
			}
			return fmt.Errorf("%+v", s.Members)
		}
	}
	eventually(t, "a knows that b drains", func() error {
		out, err := w.try("meshgw", "status", "--admin", a.listen.Admin)
		if err == nil && !strings.Contains(out, "draining") {
			err = errors.New(out)
		}
		return err
	})
	if err := status("alive")(); err != nil {
		t.Errorf("b is no member while it drains: %v", err)
	}
	b.kill()
	eventually(t, "b has left", status("left"))
}

// startChat starts a service with WebSockets, on which it says nothing, and with pages.
func startChat(t *testing.T) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", ownAddress(endpointPort))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			return
		}
		conn, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(io.Discard, bufio.NewReader(rw))
	})}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return ln.Addr().String()
}
