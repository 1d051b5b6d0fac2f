package main

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

const (
	sourceToken = "source-token-0123456789abcdef"
	writeToken  = "write-token-0123456789abcdef"
)

var program = flag.String("program", os.Args[0], "the meshgw-docker to test, such as that of another release")

// host is a machine with a node, a fake engine and meshgw-docker.
type host struct {
	*dockertest.Engine
	t       *testing.T
	config  nodetest.Config
	node    *nodetest.Node
	program *nodetest.Process
	port    int // of its containers
}

// startHost starts the node of a new mesh, or of the mesh of seed. Its region and its token have the host's name.
func startHost(t *testing.T, name string, seed *host, nodeArgs ...string) *host {
	t.Helper()
	return startHostAs(t, name, name, name, seed, nodeArgs...)
}

func startHostAs(t *testing.T, name, region, token string, seed *host, nodeArgs ...string) *host {
	t.Helper()
	h := &host{t: t, config: nodetest.Config{Name: name, Dir: t.TempDir(), Program: meshgw(t), Token: writeToken}, Engine: dockertest.Start(t), port: rig.FreePort(t)}
	settings := filepath.Join(h.config.Dir, "meshgw.yaml")
	tokens := filepath.Join(h.config.Dir, "tokens")
	if err := os.WriteFile(tokens, fmt.Appendf(nil, "%s source %s\nops write %s\n", token, sourceToken, writeToken), 0o600); err != nil {
		t.Fatal(err)
	}
	setUp := []string{"init"}
	if seed != nil {
		_, command, _ := strings.Cut(h.meshgw("invite", "--admin", seed.node.Listen.Admin), "\nmeshgw ")
		setUp = strings.Fields(command)
	}
	h.meshgw(append(setUp, "--node", name, "--region", region, "--config", settings, "--mesh", "127.0.0.1:0")...)
	h.config.Args = append([]string{"--config", settings, "--admin-tokens", tokens, "--admin", fmt.Sprint("127.0.0.1:", rig.FreePort(t))}, nodeArgs...)
	h.node = nodetest.Start(t, h.config)
	return h
}

func (h *host) meshgw(args ...string) string {
	h.t.Helper()
	cmd := exec.CommandContext(h.t.Context(), h.config.Program, args...)
	cmd.Env = []string{"PATH=" + h.config.Dir, "MESHGW_TOKEN=" + writeToken, "MESHGW_DATA_DIR=" + filepath.Join(h.config.Dir, h.config.Name)}
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Fatalf("meshgw %s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

func command(t *testing.T, engine *dockertest.Engine, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(*program, args...)
	cmd.Env = []string{asProgram + "=1", "DOCKER_HOST=" + engine.Host, "MESHGW_TOKEN=" + sourceToken}
	return cmd
}

// follow starts meshgw-docker.
func (h *host) follow(args ...string) *host {
	h.program = nodetest.Run(h.t, "docker-"+h.config.Name, command(h.t, h.Engine, append([]string{"--node", h.node.Listen.Admin}, args...)...))
	return h
}

// replica describes a container of a Compose service. Its name is SERVICE-SUFFIX, and each label is KEY=VALUE.
func replica(name string, port int, labels ...string) dockertest.Config {
	service, _, _ := strings.Cut(name, "-")
	cfg := dockertest.Config{Name: name, Ports: []int{port}, Labels: map[string]string{
		"com.docker.compose.project": "shop", "com.docker.compose.service": service, "com.docker.compose.container-number": "1",
	}}
	for _, label := range labels {
		key, value, _ := strings.Cut(label, "=")
		cfg.Labels[key] = value
	}
	return cfg
}

func (h *host) up(name string, labels ...string) *dockertest.Container {
	return h.Run(replica(name, h.port, labels...))
}

var transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 8}

// send sends a GET request for url to a listener. It returns the name of the container that responds, or else the status.
func send(address, url string, headers ...string) (string, http.Header) {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err.Error(), nil
	}
	request.URL.Host = address
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err.Error(), nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Sprint(response.StatusCode), response.Header
	}
	return string(body), response.Header
}

func (h *host) get(url string, headers ...string) (string, http.Header) {
	if strings.HasPrefix(url, "https:") {
		return send(h.node.Listen.HTTPS, url, headers...)
	}
	return send(h.node.Listen.HTTP, url, headers...)
}

func (h *host) await(url, want string) {
	h.t.Helper()
	poll.NoError(h.t, fmt.Sprintf("%s responds to %s with %s", h.config.Name, url, want), func() error {
		if got, _ := h.get(url); got != want {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

func (h *host) awaitLog(texts ...string) {
	h.t.Helper()
	poll.Until(h.t, fmt.Sprintf("a line of the log has %q", texts), func() bool {
		return hasLine(h.program.Log(), texts...)
	})
}

func hasLine(output string, texts ...string) bool {
	for line := range strings.Lines(output) {
		hasAll := true
		for _, text := range texts {
			hasAll = hasAll && strings.Contains(line, text)
		}
		if hasAll {
			return true
		}
	}
	return false
}

// load sends requests until the returned function is called, which returns how often each response came.
func (h *host) load(url string) (stop func() map[string]int) {
	var isStopped atomic.Bool
	var running sync.WaitGroup
	counts := map[string]int{}
	running.Go(func() {
		for !isStopped.Load() {
			got, _ := h.get(url)
			counts[got]++
		}
	})
	stop = func() map[string]int {
		isStopped.Store(true)
		running.Wait()
		return counts
	}
	h.t.Cleanup(func() { stop() })
	return stop
}
