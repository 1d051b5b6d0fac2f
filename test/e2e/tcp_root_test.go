//go:build root && linux

package e2e

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/rig"
)

const roleCheckPort = 18008

// postgres is a PostgreSQL server with a health check on another port, which answers as that of Patroni does.
type postgres struct {
	addr      string
	isPrimary atomic.Bool
}

// asPostgres returns the command for a program of PostgreSQL, which refuses to run as root.
func asPostgres(t *testing.T, program string, args ...string) *exec.Cmd {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program)
	if len(found) == 0 {
		t.Fatal("PostgreSQL is not installed: run scripts/ci/install-tools.sh")
	}
	cmd := exec.Command("setpriv", append([]string{"--reuid=postgres", "--regid=postgres", "--clear-groups", "--pdeathsig=QUIT", found[0]}, args...)...)
	cmd.Dir = "/"
	return cmd
}

// startPostgres starts a primary, or a streaming replica of primary unless that is nil.
func startPostgres(t *testing.T, name string, primary *postgres) *postgres {
	t.Helper()
	return startPostgresAt(t, nil, name, primary)
}

// startPostgresAt is startPostgres in the network namespace of a host, unless at is nil.
func startPostgresAt(t *testing.T, at *rig.Host, name string, primary *postgres) *postgres {
	t.Helper()
	dir, err := os.MkdirTemp("", "meshgw-postgres-") //nolint:usetesting // another user has to reach it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	create := asPostgres(t, "initdb", "--no-sync", "--auth=trust", "-D", dir)
	if primary != nil {
		create = asPostgres(t, "pg_basebackup", "--no-sync", "-R", "-c", "fast", "-d", postgresURL(primary.addr), "-D", dir)
	}
	if err := rig.Run("", "chown", "postgres", dir); err != nil {
		t.Fatal(err)
	}
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p := &postgres{addr: ownAddress(endpointPort)}
	if at != nil {
		p.addr = net.JoinHostPort(at.IP, "5432")
		const trustAll = "host all all samenet trust\nhost replication all samenet trust\n"
		if err := os.WriteFile(filepath.Join(dir, "pg_hba.conf"), []byte(trustAll), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.isPrimary.Store(primary == nil)
	host, port, _ := net.SplitHostPort(p.addr)
	server := asPostgres(t, "postgres", "-D", dir, "-F", "-h", host, "-p", port, "-k", "", "-c", "cluster_name="+name)
	if at != nil {
		words := at.Command(server.Args...)
		server = exec.Command(words[0], words[1:]...)
		server.Dir = "/"
	}
	startUntilCleanup(t, server, syscall.SIGQUIT)
	awaitAnswer(t, p.addr, "show cluster_name", name)
	ln, err := listenAt(at, net.JoinHostPort(host, fmt.Sprint(roleCheckPort)))
	if err != nil {
		t.Fatal(err)
	}
	check := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !p.isPrimary.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	go check.Serve(ln)
	t.Cleanup(func() { check.Close() })
	return p
}

// listenAt listens in the network namespace of a host, or in that of the test if at is nil.
func listenAt(at *rig.Host, addr string) (net.Listener, error) {
	if at == nil {
		return net.Listen("tcp", addr)
	}
	space, err := os.Open("/run/netns/" + at.Space)
	if err != nil {
		return nil, err
	}
	defer space.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer own.Close()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", addr)
	return ln, errors.Join(err, unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
}

// startUntilCleanup starts a program, and ends it with a signal when the test ends.
func startUntilCleanup(t *testing.T, cmd *exec.Cmd, stop syscall.Signal) *rig.Process {
	t.Helper()
	p, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.Signal(stop)
		<-p.Ended()
	})
	return p
}

func postgresURL(addr string) string {
	return "postgresql://postgres@" + addr + "/postgres?connect_timeout=20"
}

// awaitAnswer waits until psql prints want for a query.
func awaitAnswer(t *testing.T, addr, query, want string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%q at %s gives %q", query, addr, want), func() error {
		out, err := asPostgres(t, "psql", "-XAtq", "-c", query, postgresURL(addr)).CombinedOutput()
		if strings.TrimSpace(string(out)) != want {
			return errors.Join(errors.New(string(out)), err)
		}
		return err
	})
}

func TestPsqlFollowsThePrimaryToAnotherRegion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	inEU := startPostgres(t, "eu", nil)
	inUS := startPostgres(t, "us", inEU)
	gateways := []string{ownAddress(endpointPort), ownAddress(endpointPort)}
	file := w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: eu, address: %q, protocol: tcp, region: eu}, {name: us, address: %q, protocol: tcp, region: us}]
upstreams:
  - name: primary
    protocol: tcp
    endpoints: [{url: "tcp://%s", region: eu}, {url: "tcp://%s", region: us}]
    health_check: {path: /primary, port: %d, strict: true, interval: 1s}
routes: [{name: db, listeners: [eu, us], upstream: primary}]`, gateways[0], gateways[1], inEU.addr, inUS.addr, roleCheckPort))
	eu := w.start("eu-1", append(w.secured("eu-1"), "--region", "eu", "--routes", file)...)
	allSee(t, eu, w.start("us-1", append(w.secured("us-1"), "--region", "us", "--join", eu.listen.Gossip)...))

	const sessions = "select count(*) from pg_stat_activity where query like 'select pg_sleep%'"
	var sleepers []*rig.Process
	for _, at := range gateways {
		awaitAnswer(t, at, "show cluster_name", "eu")
		sleep := asPostgres(t, "psql", "-X", "-c", "set client_connection_check_interval = 100", "-c", "select pg_sleep(600)", postgresURL(at))
		sleepers = append(sleepers, startUntilCleanup(t, sleep, syscall.SIGKILL))
	}
	awaitAnswer(t, inEU.addr, sessions, "2")
	awaitAnswer(t, gateways[1], "create table moves (region text); insert into moves values ('eu') returning region", "eu")
	awaitAnswer(t, inUS.addr, "select region from moves", "eu")
	eventually(t, "the doctor does not take the replica for an outage", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", eu.listen.Admin)
		if !strings.Contains(out, "all healthy") {
			return errors.New(out)
		}
		return nil
	})

	inEU.isPrimary.Store(false) // the server keeps running, so only the gateways can end its sessions
	awaitAnswer(t, inEU.addr, sessions, "0")
	for _, at := range gateways {
		if out, err := asPostgres(t, "psql", "-XAt", "-c", "show cluster_name", postgresURL(at)).Output(); err == nil {
			t.Errorf("without a primary, %s has connected to %s", at, out)
		}
	}
	awaitAnswer(t, inUS.addr, "select pg_promote()", "t")
	inUS.isPrimary.Store(true)
	for i, at := range gateways {
		awaitAnswer(t, at, "insert into moves values (current_setting('cluster_name')) returning region", "us")
		<-sleepers[i].Ended()
		if sleepers[i].ExitCode() == 0 {
			t.Error("psql has not noticed that its connection was closed")
		}
	}
	awaitAnswer(t, inEU.addr, "select count(*) from moves", "1")
}

// lostGatewayTime is the time within which docs/tcp.md promises the reset of a strict connection through a lost gateway.
const lostGatewayTime = 15 * time.Second

func TestNoWriteReachesThePrimaryOfANamespaceThatWasCutOff(t *testing.T) {
	t.Parallel()
	l := newLAN(t, 0)
	var hosts []*host
	for _, region := range []string{"eu", "us"} {
		at, err := l.Add()
		if err != nil {
			t.Fatal(err)
		}
		h := &host{Host: at}
		hosts = append(hosts, h)
		l.hosts = hosts
		l.args = append(l.w.secured(at.Space)[2:], "--mesh", at.IP+":7443", "--region", region)
		l.start(h)
	}
	eu, us := hosts[0], hosts[1]
	old := startPostgresAt(t, &us.Host, "us", nil)
	promoted := startPostgresAt(t, &eu.Host, "eu", old)
	seeAlive(t, 2, hosts...)
	file := l.w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: db, address: ":6432", protocol: tcp}]
upstreams:
  - name: primary
    protocol: tcp
    endpoints: [{url: "tcp://%s", region: eu}, {url: "tcp://%s", region: us}]
    health_check: {path: /primary, port: %d, strict: true}
routes: [{name: db, listeners: [db], upstream: primary}]`, promoted.addr, old.addr, roleCheckPort))
	if out, err := eu.meshgw("routes", "apply", file, "--wait", "all"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	// Each gateway gets four clients that write all the time, and a silent client that shows how its connection ends.
	awaitAnswer(t, eu.IP+":6432", "create table writes (gateway text); show cluster_name", "us")
	var writers []*rig.Process
	var silent []net.Conn
	for _, h := range hosts {
		gateway := h.IP + ":6432"
		for range 4 {
			psql := asPostgres(t, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", postgresURL(gateway)+"&application_name=writer")
			psql.Stdin = strings.NewReader("insert into writes values ('" + h.IP + "') \\watch 0.05\n")
			writers = append(writers, startUntilCleanup(t, psql, syscall.SIGKILL))
		}
	}
	const sessions = "select count(*) from pg_stat_activity where application_name = 'writer'"
	awaitAnswer(t, old.addr, sessions, "8")
	awaitAnswer(t, promoted.addr, "select count(distinct gateway) from writes", "2")
	for _, h := range hosts {
		silent = append(silent, dialPostgres(t, h.IP+":6432"))
	}

	if err := errors.Join(l.Cut([]rig.Host{eu.Host}, []rig.Host{us.Host}), l.Cut([]rig.Host{us.Host}, []rig.Host{eu.Host})); err != nil {
		t.Fatal(err)
	}
	cutAt := time.Now()
	old.isPrimary.Store(false)
	awaitAnswer(t, promoted.addr, "select pg_promote()", "t")
	promoted.isPrimary.Store(true)
	for i, c := range silent {
		_ = c.SetDeadline(time.Now().Add(patience))
		if _, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the connection through %s ended with %v, want a reset", hosts[i].IP, err)
		}
	}
	for _, psql := range writers {
		select {
		case <-psql.Ended():
		case <-time.After(patience):
			t.Fatal("a client is still connected to the old primary")
		}
	}
	took := time.Since(cutAt)
	t.Logf("all connections had ended %v after the cut", took.Round(100*time.Millisecond))
	if took > lostGatewayTime && os.Getenv("MESHGW_FULL") != "" {
		t.Errorf("want at most %v", lostGatewayTime)
	}
	awaitAnswer(t, eu.IP+":6432", "insert into writes values (current_setting('cluster_name')) returning gateway", "eu")
	awaitAnswer(t, old.addr, sessions, "0")
	const countWrites = "select count(*) from writes"
	before, err := asPostgres(t, "psql", "-XAtq", "-c", countWrites, postgresURL(old.addr)).Output()
	if err != nil {
		t.Fatal(err)
	}

	if err := l.Heal(); err != nil {
		t.Fatal(err)
	}
	seeAliveWithin(t, time.Minute, 2, hosts...)
	awaitAnswer(t, us.IP+":6432", "show cluster_name", "eu")
	awaitAnswer(t, old.addr, countWrites, strings.TrimSpace(string(before)))
}

// dialPostgres returns a connection that has reached a server, and has not begun to log in.
func dialPostgres(t *testing.T, addr string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	const sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f" // a server without TLS answers with one byte
	_ = c.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(c, sslRequest)
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestThePageShowsAReplicaAsStandby(t *testing.T) {
	answering := func(status int) net.Addr {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(s.Close)
		return s.Listener.Addr()
	}
	w := newWorld(t)
	a := w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: db, address: %q, protocol: tcp}]
upstreams: [{name: db, protocol: tcp, endpoints: ["tcp://%s", "tcp://%s"], health_check: {path: /primary, strict: true}}]
routes: [{name: db, listeners: [db], upstream: db}]`, ownAddress(endpointPort), answering(http.StatusOK), answering(http.StatusServiceUnavailable))))
	p := openTab(startBrowser(t), t, "http://"+a.listen.Admin+"/", 1440, 900)
	p.shows("#upstreams-body", "1 healthy, 1 standby", "status 503")
	p.shows("#figure-endpoints", "1 of 1")
	if text := is[string](p, `document.querySelector("#upstreams").innerText`); strings.Contains(text, "unhealthy") {
		t.Errorf("the page calls the replica unhealthy:\n%s", text)
	}
}

func TestNginxReadsThePROXYHeaderBeforeTLSThatIsPassedThrough(t *testing.T) {
	t.Parallel()
	w, nginx := newWorld(t), ownAddress(endpointPort)
	identity := pki.NewCA(t, "ca").Issue("mail.example.com", 2)
	config := w.save("nginx.conf", fmt.Appendf(nil, `daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; server {
  listen %s ssl proxy_protocol; ssl_certificate %s; ssl_certificate_key %s;
  return 200 "$proxy_protocol_addr:$proxy_protocol_port $proxy_protocol_server_addr:$proxy_protocol_server_port";
} }`, nginx, w.save("cert.pem", identity.CertPEM()), w.save("key.pem", identity.KeyPEM())))
	startUntilCleanup(t, exec.Command("nginx", "-p", w.dir, "-e", "stderr", "-c", config), syscall.SIGTERM)
	a := w.start("a")
	for _, version := range []string{"v1", "v2"} {
		at := ownAddress(endpointPort)
		w.run("meshgw", "routes", "apply", "--admin", a.listen.Admin, w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: %[1]s, address: %[2]q, protocol: tcp}]
upstreams: [{name: %[1]s, protocol: tcp, endpoints: ["tcp://%[3]s"], proxy_protocol: %[1]s, health_check: {strict: true}}]
routes: [{name: %[1]s, listeners: [%[1]s], hosts: [mail.example.com], tls: passthrough, upstream: %[1]s}]`, version, at, nginx)))
		eventually(t, "nginx reports the client's address by "+version, func() error {
			c, err := tls.Dial("tcp", at, &tls.Config{ServerName: "mail.example.com", InsecureSkipVerify: true})
			if err != nil {
				return err
			}
			defer c.Close()
			fmt.Fprint(c, "GET / HTTP/1.0\r\n\r\n")
			got, err := io.ReadAll(c)
			if want := fmt.Sprintf("\r\n\r\n%s %s", c.LocalAddr(), at); !strings.HasSuffix(string(got), want) {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return err
		})
	}
}
