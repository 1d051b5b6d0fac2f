package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
)

// newEnrolledWorld returns a world whose nodes get their keys from init and join.
func newEnrolledWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.keyring = ""
	return w
}

// setUp runs init or join for the named machine, which has no systemd.
func (w *world) setUp(name string, args ...string) (string, error) {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), filepath.Join(w.bin, "meshgw"), slices.Concat(args, []string{
		"--node", name, "--config", filepath.Join(w.dir, name+".yaml"), "--mesh", "127.0.0.1:0",
	})...)
	cmd.Env = []string{"PATH=" + w.dir, "MESHGW_NODE=overridden", "MESHGW_DATA_DIR=" + filepath.Join(w.dir, name)}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (w *world) enrolledArgs(name string, more ...string) []string {
	return append([]string{"--config", filepath.Join(w.dir, name+".yaml"), "--drain", "200ms"}, more...)
}

// enroll sets a machine up, and starts its node with the given flags.
func (w *world) enroll(name string, command []string, flags ...string) *process {
	w.t.Helper()
	if out, err := w.setUp(name, command...); err != nil || !strings.Contains(out, "meshgw agent --config") {
		w.t.Fatalf("%s of %s: %v\n%s", command[0], name, err, out)
	}
	return w.start(name, w.enrolledArgs(name, flags...)...)
}

// invite returns the arguments of the join command that the node prints.
func (p *process) invite(args ...string) []string {
	p.w.t.Helper()
	out := p.w.run("meshgw", append([]string{"invite", "--admin", p.listen.Admin}, args...)...)
	_, command, _ := strings.Cut(out, "\nmeshgw ")
	return strings.Fields(command)
}

func (p *process) awaitLog(text string, times int) {
	p.w.t.Helper()
	eventuallyWithin(p.w.t, time.Minute, fmt.Sprintf("%s logs %q", p.name, text), func() error {
		if n := strings.Count(p.log.String(), text); n < times {
			return fmt.Errorf("%d of %d times", n, times)
		}
		return nil
	})
}

func (w *world) read(path ...string) []byte {
	w.t.Helper()
	data, err := os.ReadFile(filepath.Join(w.dir, filepath.Join(path...)))
	if err != nil {
		w.t.Fatal(err)
	}
	return data
}

func (w *world) gossipKeyOf(name string) string {
	w.t.Helper()
	var keys []string
	if err := json.Unmarshal(w.read(name, "keyring.json"), &keys); err != nil || len(keys) != 1 {
		w.t.Fatalf("%s has %d gossip keys: %v", name, len(keys), err)
	}
	return keys[0]
}

// A joinRelay forwards connections to a gossip port, and records what the joining machines send.
type joinRelay struct {
	addr         string
	loseResponse atomic.Bool // drops everything that the node sends after the TLS handshake
	sent         nodetest.Buffer
}

func startJoinRelay(t *testing.T, to string) *joinRelay {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &joinRelay{addr: ln.Addr().String()}
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			running.Go(func() { r.forward(c, to) })
		}
	})
	t.Cleanup(func() { ln.Close(); running.Wait() })
	return r
}

func (r *joinRelay) forward(client net.Conn, to string) {
	var sending sync.WaitGroup
	defer sending.Wait()
	defer client.Close()
	node, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer node.Close()
	var pastHello atomic.Bool
	sending.Go(func() {
		defer node.Close()
		for records, head := 0, make([]byte, 5); ; records++ {
			if _, err := io.ReadFull(client, head); err != nil {
				return
			}
			pastHello.Store(records > 0)
			out := io.MultiWriter(&r.sent, node)
			out.Write(head)
			io.CopyN(out, client, int64(binary.BigEndian.Uint16(head[3:])))
		}
	})
	for buf := make([]byte, 4096); err == nil; {
		var n int
		n, err = node.Read(buf)
		if !pastHello.Load() || !r.loseResponse.Load() {
			client.Write(buf[:n])
		}
	}
}

func TestAJoinTokenLetsInOnlyTheMachineThatUsedItFirst(t *testing.T) {
	t.Parallel()
	w := newEnrolledWorld(t)
	a := w.enroll("a", []string{"init", "--region", "eu"})
	refused := func(name string, command []string, want, logged string) {
		t.Helper()
		before := strings.Count(a.log.String(), logged)
		if out, err := w.setUp(name, command...); exitCode(err) != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want 1 and %q:\n%s", name, exitCode(err), want, out)
		}
		if _, err := os.Stat(filepath.Join(w.dir, name, "keyring.json")); err == nil {
			t.Errorf("%s has the gossip key", name)
		}
		a.awaitLog(logged, before+1)
	}
	altered := func(command []string, fromEnd int) []string {
		token := []byte(command[1])
		token[len(token)-fromEnd] = map[bool]byte{true: 'B', false: 'A'}[token[len(token)-fromEnd] == 'A']
		return []string{"join", string(token)}
	}
	relay := startJoinRelay(t, a.listen.Gossip)
	join := a.invite("--address", relay.addr, "--region", "us")
	relay.loseResponse.Store(true)
	refused("b", append(join, "--wait", "0s"), "could not join", "admitted a node") // interrupted after the token was used
	relay.loseResponse.Store(false)
	recording := relay.sent.String()

	refused("reused", join, "already been used", "refused an attempt to join")
	refused("expired", a.invite("--ttl", "1ms"), "expired", "refused an attempt to join")
	refused("secret", altered(a.invite(), 5), "unknown", "refused an attempt to join")
	refused("fingerprint", altered(a.invite(), 50), "did not issue the token", "failed before it presented a token")

	replay, err := net.Dial("tcp", a.listen.Gossip)
	if err != nil {
		t.Fatal(err)
	}
	defer replay.Close()
	io.WriteString(replay, recording)
	a.awaitLog("failed before it presented a token", 2)
	if strings.Contains(recording+a.log.String(), join[1]) || strings.Count(a.log.String(), "admitted a node") != 1 {
		t.Error("the token is in the recording or in the log, or the replay was admitted")
	}

	b := w.enroll("b", join, "--join", a.listen.Gossip)
	allSee(t, a, b)
	if s, err := b.status(); err != nil || s.Node.Region != "us" {
		t.Errorf("b is in the region %q: %v", s.Node.Region, err)
	}
	if out, err := w.setUp("b", join...); err != nil || !strings.Contains(out, "already joined") {
		t.Errorf("repeating a finished join: %v\n%s", err, out)
	}
	canceled := a.invite()
	w.run("meshgw", "invite", "--cancel", "--admin", a.listen.Admin)
	refused("canceled", canceled, "unknown", "refused an attempt to join")
}

// startEnrolledRegions starts a in the region eu and b in us. Requests to a cross the link between the regions.
func startEnrolledRegions(w *world, flags ...string) (a, b *process) {
	w.t.Helper()
	a = w.enroll("a", []string{"init", "--region", "eu"}, flags...)
	b = w.enroll("b", a.invite("--region", "us"), flags...)
	allSee(w.t, a, b)
	w.run("meshgw", "routes", "apply", w.upstreamFile(map[string][]*endpoint{"us": {startEndpoint(w.t, 0)}}), "--wait", "all", "--admin", a.listen.Admin)
	serve(w.t, a, b)
	return a, b
}

func checkNoneFailed(t *testing.T, results []result) {
	t.Helper()
	if i := slices.IndexFunc(results, failed); i >= 0 || len(results) == 0 {
		t.Errorf("%d of %d requests failed: %+v", count(results, failed), len(results), results[max(i, 0):][:min(1, len(results))])
	}
	t.Logf("%d requests", len(results))
}

func TestMeshCertificatesAreRenewedUnderLoadWhileNodesAreDown(t *testing.T) {
	t.Parallel()
	w := newEnrolledWorld(t)
	const renewed = "renewed the mesh certificate"
	short := []string{"--mesh-cert-lifetime", "12s"}
	a, b := startEnrolledRegions(w, short...)
	down, expired := w.enroll("down", a.invite(), "--mesh-cert-lifetime", "1h"), w.enroll("expired", b.invite("--region", "eu"))
	allSee(t, a, b, down, expired)
	down.awaitLog(renewed, 1) // it has joined with the short lifetime of the mesh
	down.kill()
	expired.kill()

	key, load := w.read("a", "mesh-key.pem"), startLoad(t, "POST", "/", 50, a, b)
	for p, before := range map[*process]int{a: strings.Count(a.log.String(), renewed), b: strings.Count(b.log.String(), renewed)} {
		p.awaitLog(renewed, before+5)
	}
	down = w.start("down", w.enrolledArgs("down", "--mesh-cert-lifetime", "1h")...)
	allSee(t, a, b, down)
	serve(t, down) // over a new link
	checkNoneFailed(t, load.stop())
	if !bytes.Equal(key, w.read("a", "mesh-key.pem")) {
		t.Error("the renewal changed the node's key")
	}

	w.run("meshgw", "agent", "--check", "--config", filepath.Join(w.dir, "expired.yaml"))
	expired = w.start("expired", w.enrolledArgs("expired")...)
	expired.awaitLog("has issued a new certificate", 1)
	allSee(t, a, b, down, expired)
}

func TestJoinWaitsForTheInvitingNodeAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	w := newEnrolledWorld(t)
	a := w.enroll("a", []string{"init", "--region", "eu"})
	join := a.invite("--count", "3")
	a.kill()
	joined := make(chan error, 1)
	go func() {
		_, err := w.setUp("b", join...)
		joined <- err
	}()
	a = w.start("a", w.enrolledArgs("a", "--bind", a.listen.Gossip)...)
	if err := <-joined; err != nil {
		t.Fatal(err)
	}
	w.save("b.yaml", fmt.Appendf(nil, "data_dir: %s\n", filepath.Join(w.dir, "b"))) // as from a template
	b := w.start("b", w.enrolledArgs("b")...)
	allSee(t, a, b)
	w.run("meshgw", "ready", "--admin", a.listen.Admin)
	w.save("typo.yaml", fmt.Appendf(nil, "typo: 1\nlisten: {admin: %q}\n", a.listen.Admin))
	w.run("meshgw", "ready", "--config", filepath.Join(w.dir, "typo.yaml"))
	if out, err := w.try("meshgw", "ready", "--config", "missing.yaml"); exitCode(err) != 1 || !strings.Contains(out, "missing.yaml") {
		t.Errorf("ready with a missing settings file: %v\n%s", err, out)
	}

	if out, err := w.setUp("b", a.invite()...); err != nil || !strings.Contains(out, "nothing was changed") {
		t.Errorf("join with a newer token: %v\n%s", err, out)
	}
	if out := w.run("meshgw", "invite", "--list", "--admin", a.listen.Admin); !strings.Contains(out, "1 of 3") || !strings.Contains(out, "0 of 1") {
		t.Errorf("the open tokens are:\n%s", out)
	}
	other := w.enroll("other", []string{"init"})
	if out, err := w.setUp("b", other.invite()...); exitCode(err) != 1 || !strings.Contains(out, "--force") {
		t.Errorf("join with the token of another mesh: %v\n%s", err, out)
	}
	if out, err := w.setUp("b", append(a.invite(), "--zone", "z")...); err != nil || !strings.Contains(out, "Restart the node") {
		t.Errorf("join with a new zone: %v\n%s", err, out)
	}
	b.kill()
	b = w.start("b", w.enrolledArgs("b", "--bind", b.listen.Gossip)...)
	if out, err := w.setUp("b", append(a.invite(), "--zone", "z")...); err != nil || !strings.Contains(out, "nothing was changed") {
		t.Errorf("the same join after the restart: %v\n%s", err, out)
	}
	b.kill()
	if out, err := w.try("meshgw", "ready", "--admin", b.listen.Admin); exitCode(err) != 1 {
		t.Errorf("ready for a dead node: %v\n%s", err, out)
	}
}

// openLink connects to the mesh port of a node with the credentials of another node. The returned function sends a
// request on that connection, and returns an error unless there is a response.
func openLink(from, to *process) func() error {
	w := from.w
	w.t.Helper()
	pair, err := tls.X509KeyPair(w.read(from.name, "mesh-cert.pem"), w.read(from.name, "mesh-key.pem"))
	if err != nil {
		w.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(w.read(from.name, "mesh-ca.pem"))
	c, err := tls.Dial("tcp", to.listen.Mesh, &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: to.name})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	responses := bufio.NewReader(c)
	request := func() error {
		c.SetDeadline(time.Now().Add(patience))
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: a\r\nx-meshgw-link: hop=1;node=%s;region=eu;upstream=orders\r\n\r\n", from.name)
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return err
		}
		return response.Body.Close() // reads the body
	}
	if err := request(); err != nil {
		w.t.Fatal(err)
	}
	return request
}

func TestAnInterruptedJoinContinuesWithANewerToken(t *testing.T) {
	t.Parallel()
	w := newEnrolledWorld(t)
	a := w.enroll("a", []string{"init"})
	w.interruptJoin("b", a)
	b := w.enroll("b", a.invite())

	unreachable := append(a.invite("--address", "127.0.0.1:1"), "--wait", "0s")
	b.kill()
	if out, err := w.setUp("b", append(unreachable, "--force")...); err == nil {
		t.Fatalf("join --force reached no node, and printed\n%s", out)
	}
	if out, err := w.setUp("b", unreachable...); err != nil || !strings.Contains(out, "already joined") {
		t.Errorf("a plain join after a failed join --force: %v\n%s", err, out)
	}
}

// interruptJoin leaves a machine as if its join had been killed after writing the keyring. The mesh has then reserved
// the name for the machine's keys.
func (w *world) interruptJoin(name string, inviter *process) {
	w.t.Helper()
	// A join that reaches no node keeps its keys for the next attempt, and a join that succeeds forgets them.
	if out, err := w.setUp(name, append(inviter.invite("--address", "127.0.0.1:1"), "--wait", "0s")...); err == nil {
		w.t.Fatalf("the join reached no node, and printed\n%s", out)
	}
	progress, err := os.ReadFile(filepath.Join(w.dir, name, "join.json"))
	if err != nil {
		w.t.Fatal(err)
	}
	if out, err := w.setUp(name, inviter.invite()...); err != nil {
		w.t.Fatalf("%v\n%s", err, out)
	}
	w.save(name+"/join.json", bytes.Replace(progress, []byte("{"), []byte(`{"installing":true,`), 1))
	for _, later := range []string{"/mesh-ca.pem", "/mesh-cert.pem", "/mesh-key.pem", "/mesh-hpke-key.pem", ".yaml"} {
		if err := os.Remove(filepath.Join(w.dir, name+later)); err != nil {
			w.t.Fatal(err)
		}
	}
}

func TestARevokedNodeCannotRejoinWithACopyOfItsDisk(t *testing.T) {
	t.Parallel()
	w := newEnrolledWorld(t)
	a, b := startEnrolledRegions(w)
	x := w.enroll("x", b.invite()) // it is a gateway for the requests to a
	c := w.enroll("c", x.invite("--region", "eu"))
	allSee(t, a, b, c, x)
	w.run("meshgw", "secret", "put", "shop-key", w.save("secret", []byte("content")), "--admin", a.listen.Admin)
	eventually(t, "all nodes can take part", func() error {
		if out, err := w.try("meshgw", "remove", "x", "--revoke", "--dry-run", "--admin", b.listen.Admin); err != nil {
			return errors.New(out)
		}
		return nil
	})
	oldKey, load := w.gossipKeyOf("x"), startLoad(t, "POST", "/", 50, a, b)
	fromRevoked, fromRemaining := openLink(x, b), openLink(a, b)

	// The serf command prints the keys of all members that answer.
	var listed strings.Builder
	var listing sync.WaitGroup
	var done atomic.Bool
	listing.Go(func() {
		for !done.Load() {
			out, _ := w.try("serf", "keys", "-list", "-rpc-addr", x.listen.RPC)
			listed.WriteString(out)
		}
	})
	out, err := w.try("meshgw", "remove", "x", "--revoke", "--admin", b.listen.Admin)
	done.Store(true)
	listing.Wait()
	if err != nil || !strings.Contains(out, "c, invited by x") || !strings.Contains(out, "shop-key") || !strings.Contains(out, "session tickets") {
		t.Fatalf("%v\n%s", err, out)
	}
	if revoked, remaining := fromRevoked(), fromRemaining(); revoked == nil || remaining != nil {
		t.Errorf("want an error only on the open link of the revoked node, got %v there and %v on the link of a remaining node", revoked, remaining)
	}
	allSee(t, a, b, c)
	serve(t, c)
	checkNoneFailed(t, load.stop())
	newKey := w.gossipKeyOf("a")
	if newKey == oldKey || w.gossipKeyOf("b") != newKey || w.gossipKeyOf("x") != oldKey || strings.Contains(listed.String(), newKey) {
		t.Errorf("the new gossip key is not on exactly the remaining nodes; serf keys printed:\n%s", listed.String())
	}

	x.kill()
	x = w.launch("x", w.enrolledArgs("x")...)
	x.awaitLog("does not know our gossip key", 1)
	x.kill()
	// With the new gossip key, the old CA would still be rejected.
	w.save("x/keyring.json", fmt.Appendf(nil, "[%q, %q]", newKey, oldKey))
	x = w.launch("x", w.enrolledArgs("x")...)
	x.awaitLog("different CAs", 1)
	x.kill()

	// The files of the remaining nodes need only the new key.
	for _, p := range []*process{a, b, c} {
		p.kill()
	}
	a = w.start("a", w.enrolledArgs("a")...)
	if out := w.run("meshgw", "secret", "list", "--admin", a.listen.Admin); !strings.Contains(out, "shop-key") {
		t.Errorf("the secret is lost:\n%s", out)
	}
	join := a.invite()
	if out, err := w.setUp("x", join...); err == nil || !strings.Contains(out, "--force") {
		t.Errorf("join replaced credentials without --force: %v\n%s", err, out)
	}
	allSee(t, a, w.enroll("x", append(join, "--force")))
}

func TestAutomaticAndExternalCertificatesWorkInOneMesh(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	secured := w.secured("manual")
	manual, ca, keyring := w.start("manual", secured...), secured[slices.Index(secured, "--mesh-ca")+1], w.keyring
	w.keyring = ""
	if out, err := w.setUp("a", "init", "--keyring", keyring, "--mesh-ca", ca); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	external, _ := os.ReadFile(ca)
	if err := os.WriteFile(ca, append(external, w.read("a", "mesh-ca.pem")...), 0o600); err != nil {
		t.Fatal(err)
	}
	w.run("meshgw", "reload", "--admin", manual.listen.Admin)
	a := w.start("a", w.enrolledArgs("a")...)
	w.run("serf", "join", "-rpc-addr", a.listen.RPC, manual.listen.Gossip)
	b := w.enroll("b", a.invite())
	allSee(t, manual, a, b)
	eventually(t, "the doctor finds nothing", func() error {
		if out, err := w.try("meshgw", "doctor", "--admin", b.listen.Admin); err != nil {
			return errors.New(out)
		}
		return nil
	})
	if out, err := w.try("meshgw", "remove", "b", "--revoke", "--admin", a.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "manual: it has no pinned key") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
	if out, err := w.try("meshgw", "invite", "--admin", manual.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "meshgw init") {
		t.Errorf("exit code %d:\n%s", exitCode(err), out)
	}
}
