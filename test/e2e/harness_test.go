package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/rig"
)

// bin is where TestMain put meshgw and serf. A test that runs itself in another process passes it
// on by binVariable.
var bin string

const binVariable = "MESHGW_E2E_BIN"

func TestMain(m *testing.M) {
	rig.ServeEndpoint()
	flag.Parse()
	if run := flag.Lookup("test.run").Value; testing.Short() && run.String() == "" {
		_ = run.Set("^TestSmoke") // a string flag accepts every value
	}
	bin = os.Getenv(binVariable)
	if bin != "" {
		os.Exit(m.Run())
	}
	programs.ClearSettings()
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "meshgw-e2e-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		bin = dir
		if raced {
			_ = os.Setenv("GORACE", "atexit_sleep_ms=0") // each command would take a second longer than it does
		}
		if err := programs.Compile(dir, raced, programs.Meshgw, "github.com/hashicorp/serf/cmd/serf"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}())
}

// A world is the nodes of one test and what they share.
type world struct {
	t       *testing.T
	dir     string
	bin     string // the directory of the programs that new nodes and commands use
	keyring string // of all nodes; empty = none
	cwd     string // that nodes are started in; empty = the test's own
}

func newWorld(t *testing.T) *world {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestSmoke") {
		needs.Linux(t)
		needs.LoopbackAddresses(t)
	}
	programs.DependOn(t, programs.Meshgw)
	w := &world{t: t, dir: t.TempDir(), bin: bin}
	w.keyring = filepath.Join(w.dir, "keyring.json")
	key := strings.TrimSpace(w.run("meshgw", "keygen"))
	if err := os.WriteFile(w.keyring, fmt.Appendf(nil, "[%q]", key), 0o600); err != nil {
		t.Fatal(err)
	}
	return w
}

// run runs a program that must succeed, and returns what it prints.
func (w *world) run(name string, args ...string) string {
	w.t.Helper()
	out, err := w.try(name, args...)
	if err != nil {
		w.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return out
}

// try runs a program for at most a minute: some wait for nodes themselves.
func (w *world) try(name string, args ...string) (string, error) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(w.bin, name), args...).CombinedOutput()
	return string(out), err
}

// exitCode is the status a program ended with.
func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}

// A process is one running meshgw agent.
type process struct {
	*nodetest.Node
	w      *world
	name   string
	listen api.Listen
	cmd    *exec.Cmd
	log    *nodetest.Buffer
	took   time.Duration // until it was ready
}

// launch starts an agent on free ports of loopback and does not wait for it.
func (w *world) launch(name string, args ...string) *process {
	w.t.Helper()
	return w.launchWith(name, func(*process) {}, args...)
}

// launchWith is launch with a last word on how the process is started.
func (w *world) launchWith(name string, change func(*process), args ...string) *process {
	w.t.Helper()
	common := []string{"--config", w.settings()}
	if w.keyring != "" {
		common = append(common, "--keyring", w.keyring)
	}
	p := &process{w: w, name: name}
	p.cmd = nodetest.Command(w.t, nodetest.Config{Program: filepath.Join(w.bin, "meshgw"), Dir: w.dir, Name: name, Args: append(common, args...)})
	p.cmd.Dir = w.cwd
	change(p)
	p.run()
	return p
}

// run starts p.cmd, and kills the process when the test ends.
func (p *process) run() {
	p.w.t.Helper()
	p.Node = nodetest.LaunchCommand(p.w.t, nodetest.Config{Dir: p.w.dir, Name: p.name}, p.cmd)
	p.log = p.Output
}

// settings is a file that makes nodes of tests stop sooner than real ones.
func (w *world) settings() string {
	return w.save("meshgw.yaml", []byte("drain: {accept_for: 200ms, finish_in: 5s}\n"))
}

// start starts an agent and waits until it serves.
func (w *world) start(name string, args ...string) *process {
	w.t.Helper()
	p := w.launch(name, args...)
	p.waitReady()
	return p
}

func (p *process) waitReady() {
	p.w.t.Helper()
	began := time.Now()
	p.WaitReady()
	p.listen = p.Listen
	p.took = time.Since(began)
}

func (p *process) kill()      { p.Kill() }
func (p *process) terminate() { _ = p.Signal(syscall.SIGTERM) }

// end waits for the process to end by itself and returns its exit code.
func (p *process) end() int {
	p.w.t.Helper()
	return p.endWithin(patience)
}

// endWithin is like end, for a process that can take longer than patience.
func (p *process) endWithin(within time.Duration) int {
	p.w.t.Helper()
	select {
	case <-p.Ended():
		return p.ExitCode()
	case <-time.After(within):
		p.w.t.Fatalf("%s still runs after %v", p.name, within)
		return -1
	}
}

func (p *process) status() (s api.Status, err error) {
	c, err := api.New(p.listen.Admin, "", nil)
	if err != nil {
		return s, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return c.Status(ctx)
}

// sees reports an error unless the node sees exactly these members alive.
func (p *process) sees(names ...string) error {
	s, err := p.status()
	if err != nil {
		return err
	}
	alive := map[string]bool{}
	for _, m := range s.Members {
		if m.Status == api.MemberAlive {
			alive[m.Name] = true
		}
	}
	for _, name := range names {
		if !alive[name] {
			return fmt.Errorf("%s does not see %s alive: %+v", p.name, name, s.Members)
		}
	}
	if len(alive) != len(names) {
		return fmt.Errorf("%s sees %d alive, want %d", p.name, len(alive), len(names))
	}
	return nil
}

// allSee waits until every process sees all of them, and no others.
func allSee(t *testing.T, ps ...*process) {
	t.Helper()
	allSeeWithin(t, patience, ps...)
}

func allSeeWithin(t *testing.T, within time.Duration, ps ...*process) {
	t.Helper()
	var names []string
	for _, p := range ps {
		names = append(names, p.name)
	}
	eventuallyWithin(t, within, fmt.Sprintf("all see %v", names), func() error {
		for _, p := range ps {
			if err := p.sees(names...); err != nil {
				return err
			}
		}
		return nil
	})
}

// upstream is a real HTTP server that says its name and what it was asked. No other test takes
// its port after it is closed.
func upstream(t *testing.T, name string) *httptest.Server {
	t.Helper()
	ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", rig.FreePort(t)))
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("x-upstream", name)
		fmt.Fprintf(w, "%s %s %s %s", name, r.Method, r.URL.Path, body)
	}))
	_ = s.Listener.Close()
	s.Listener = ln
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// answerOf asks a node over HTTP.
type answerOf struct {
	status int
	header http.Header
	body   string
}

func (p *process) get(path string) (answerOf, error) {
	resp, err := client.Get("http://" + p.listen.HTTP + path)
	if err != nil {
		return answerOf{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil {
		err = inVersion(resp)
	}
	return answerOf{resp.StatusCode, resp.Header, string(body)}, err
}

// save writes a file as a whole: who watches it sees the old one or the new one.
func (w *world) save(name string, content []byte) string {
	w.t.Helper()
	path := filepath.Join(w.dir, name)
	err := os.WriteFile(path+".new", content, 0o600)
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return path
}

// routeFile writes a route file of one route to the given endpoints.
func (w *world) routeFile(name string, prefix string, endpoints ...string) string {
	w.t.Helper()
	var b strings.Builder
	b.WriteString("upstreams:\n  - name: orders\n    endpoints:\n")
	for _, url := range endpoints {
		fmt.Fprintf(&b, "      - {url: %q}\n", url)
	}
	fmt.Fprintf(&b, "routes:\n  - name: orders\n    match: [{path_prefix: %s}]\n    upstream: orders\n", prefix)
	return w.save(name, []byte(b.String()))
}
