//go:build llm

package llm

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/rig"
)

const (
	serverKey      = "sk-only-the-gateway-knows"
	parallelBudget = 20_000
)

const routes = `
upstreams:
  - {name: llama, endpoints: [%q], credentials: &key {header: authorization, prefix: "Bearer ", secret: "secret:llama"}}
  - {name: embeddings, endpoints: [%q], credentials: *key}
  - {name: mock, endpoints: [%q]}
tenants:
  - {name: exact, identify: {api_key_sha256: ["%x"]}}
  - {name: parallel, identify: {api_key_sha256: ["%x"]}}
  - {name: aborting, identify: {api_key_sha256: ["%x"]}}
limits:
  - {name: tokens, rate: 10000/d, key: [tenant], cost: llm_tokens, tenant_rates: {parallel: %d/d, aborting: 1500/d}}
routes:
  - &route
    name: llama
    upstream: llama
    auth: [{api_key: {header: authorization}}, {api_key: {}}, {api_key: {header: x-goog-api-key}}]
    limits: [tokens]
    timeouts: {response: 10m, request: 0s}
  - {<<: *route, name: embeddings, match: [{path: /v1/embeddings}], upstream: embeddings}
  - {<<: *route, name: mock, match: [{path_prefix: /v1beta}, {path_prefix: /api}], upstream: mock}
`

type mesh struct {
	meshgw, clients string // the program, and the directory of the clients
	nodes           []*nodetest.Node
}

// usage is what the clients print.
type usage struct{ Input, Output, Requests, Rejected int }

func TestTokenLimitsWithRealClientsAndARealServer(t *testing.T) {
	m := startMesh(t)

	t.Run("the gateways count exactly what the servers report", func(t *testing.T) {
		want := m.run(t, "exact")
		m.awaitTokens(t, "exact", want)
		if got := m.metric(t, `meshgw_cost_estimates_total\{.*tenant="exact"`); got != 0 || want.Requests != 33 {
			t.Errorf("%d of %d requests were estimated", got, want.Requests)
		}
		shown := m.command(t, "", "limits", "show", "tenant=exact")
		found := regexp.MustCompile(`tenant=exact +(\d+)`).FindStringSubmatch(shown)
		if found == nil {
			t.Fatalf("limits show lacks the tenant:\n%s", shown)
		}
		const refilled = 60 // in more than eight minutes
		if used, _ := strconv.Atoi(found[1]); used > want.Input+want.Output || used < want.Input+want.Output-refilled {
			t.Errorf("the clients have used %+v, but limits show prints:\n%s", want, shown)
		}
		t.Log(shown)
	})

	t.Run("parallel clients exceed the budget by at most one reservation", func(t *testing.T) {
		got := m.run(t, "parallel")
		m.awaitTokens(t, "parallel", got)
		const reservation = 1200
		used := got.Input + got.Output
		if got.Rejected != 50 || used > parallelBudget+reservation || used < parallelBudget*4/5 {
			t.Errorf("the clients got %+v of a budget of %d", got, parallelBudget)
		}
	})

	t.Run("a client that aborts every stream runs out of budget", func(t *testing.T) {
		if got := m.run(t, "aborting"); got.Rejected != 1 || got.Requests > 12 {
			t.Errorf("the client got %+v", got)
		}
	})
}

func startMesh(t *testing.T) *mesh {
	t.Helper()
	m := startNodes(t)
	program := installLlama(t)
	llama := startLlama(t, program)
	embeddings := startLlama(t, program, "--embeddings", "--pooling", "mean")
	mock := httptest.NewServer(http.HandlerFunc(serveGeminiAndOllama))
	t.Cleanup(mock.Close)

	m.command(t, serverKey+"\n", "secret", "put", "llama", "-", "--origin", llama, "--origin", embeddings)
	hash := func(key string) [32]byte { return sha256.Sum256([]byte(key)) }
	m.nodes[0].Apply(fmt.Sprintf(routes, llama, embeddings, mock.URL, hash("exact"), hash("parallel"), hash("aborting"), parallelBudget))
	for _, n := range m.nodes {
		poll.NoError(t, "each node has the credential", func() error {
			_, err := get(t, "http://"+n.Listen.HTTP+"/props", "exact")
			return err
		})
	}
	return m
}

// startNodes installs the SDKs, and starts three nodes without routes.
func startNodes(t *testing.T) *mesh {
	t.Helper()
	m := &mesh{meshgw: programs.Build(t, programs.Meshgw), clients: t.TempDir()}
	check(t, os.CopyFS(m.clients, os.DirFS("testdata")))
	check(t, rig.Run("", "npm", "install", "--prefix", m.clients, "--prefer-offline", "--no-package-lock", "--ignore-scripts", "--no-audit", "--no-fund"))
	gossipKey := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	for _, name := range []string{"a", "b", "c"} {
		keyring := filepath.Join(t.TempDir(), "keys.json")
		check(t, os.WriteFile(keyring, fmt.Appendf(nil, "[%q]", gossipKey), 0o600))
		args := []string{"--keyring", keyring, "--shed-cpu", "0", "--profile", "wan"} // the model keeps the machine busy
		if len(m.nodes) > 0 {
			args = append(args, "--join", m.nodes[0].Listen.Gossip)
		}
		m.nodes = append(m.nodes, nodetest.Start(t, nodetest.Config{Name: name, Program: m.meshgw, Args: args}))
	}
	return m
}

func installLlama(t *testing.T) (program string) {
	t.Helper()
	if program, err := exec.LookPath("llama-server"); err == nil {
		return program
	}
	dir := filepath.Join(t.TempDir(), "llama")
	check(t, rig.Run("", "micromamba", "create", "-y", "-q", "-p", dir, "-c", "conda-forge", "llama.cpp=9222=cpu*"))
	return filepath.Join(dir, "bin", "llama-server")
}

func startLlama(t *testing.T, program string, args ...string) (url string) {
	t.Helper()
	model := filepath.Join(t.TempDir(), "tiny.gguf")
	check(t, os.WriteFile(model, tinyModel(), 0o600))
	port := strconv.Itoa(rig.FreePort(t))
	common := []string{"--model", model, "--host", "127.0.0.1", "--port", port, "--api-key", serverKey, "--chat-template", "chatml", "--threads", "1", "--parallel", "1"}
	nodetest.Run(t, "llama-server", exec.Command(program, slices.Concat(common, args)...))
	url = "http://127.0.0.1:" + port
	poll.Within(t, 2*time.Minute, "llama-server has loaded the model", func() error {
		_, err := get(t, url+"/health", serverKey)
		return err
	})
	return url
}

// serveGeminiAndOllama sends each byte of its responses separately.
func serveGeminiAndOllama(w http.ResponseWriter, r *http.Request) {
	const (
		gemini = `{"candidates":[{"content":{"parts":[{"text":"Hi"}]}}],"usageMetadata":{"promptTokenCount":9,"candidatesTokenCount":%d,"thoughtsTokenCount":7}}`
		ollama = `{"message":{"role":"assistant","content":""},"done":true,"prompt_eval_count":26,"eval_count":11}` + "\n"
	)
	request, _ := io.ReadAll(r.Body)
	contentType := "application/json"
	body := ollama
	switch {
	case strings.HasSuffix(r.URL.Path, ":generateContent"):
		body = fmt.Sprintf(gemini, 5)
	case strings.HasSuffix(r.URL.Path, ":streamGenerateContent"):
		contentType = "text/event-stream"
		body = fmt.Sprintf("data: "+gemini+"\r\n\r\ndata: "+gemini+"\r\n\r\n", 2, 5)
	case bytes.Contains(request, []byte(`"stream":true`)):
		contentType = "application/x-ndjson"
		body = `{"message":{"role":"assistant","content":"Hi"},"done":false}` + "\n" + ollama
	}
	w.Header().Set("Content-Type", contentType)
	for piece := range strings.SplitSeq(body, "") {
		io.WriteString(w, piece)
		http.NewResponseController(w).Flush()
	}
}

// run runs a scenario of the clients.
func (m *mesh) run(t *testing.T, scenario string) (u usage) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(m.clients, "clients.mjs"), scenario)
	for _, n := range m.nodes {
		cmd.Args = append(cmd.Args, "http://"+n.Listen.HTTP)
	}
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	check(t, err)
	check(t, json.Unmarshal(out, &u))
	t.Logf("%+v", u)
	return u
}

func (m *mesh) command(t *testing.T, input string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), m.meshgw, append(args, "--admin", m.nodes[0].Listen.Admin)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("meshgw %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (m *mesh) awaitTokens(t *testing.T, tenant string, want usage) {
	t.Helper()
	poll.NoError(t, "the metrics have the reported tokens", func() error {
		series := `meshgw_llm_tokens_total\{.*tenant="` + tenant + `",type=`
		if input, output := m.metric(t, series+`"input"`), m.metric(t, series+`"output"`); input != want.Input || output != want.Output {
			return fmt.Errorf("got %d tokens of input and %d of output, want %+v", input, output, want)
		}
		return nil
	})
}

// metric returns the sum of the series that begin with a pattern, over all nodes.
func (m *mesh) metric(t *testing.T, pattern string) (sum int) {
	t.Helper()
	series := regexp.MustCompile(`(?m)^` + pattern + `.* ([\d.e+]+)$`)
	for _, n := range m.nodes {
		text, err := get(t, n.Admin.Base()+"/metrics", "")
		check(t, err)
		for _, found := range series.FindAllStringSubmatch(text, -1) {
			value, _ := strconv.ParseFloat(found[1], 64)
			sum += int(value)
		}
	}
	return sum
}

func get(t *testing.T, url, key string) (string, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	check(t, err)
	if key != "" {
		r.Header.Set("Authorization", "Bearer "+key)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("got %d %s", response.StatusCode, body)
	}
	return string(body), err
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
