//go:build servers

package servers

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/repo"
)

const (
	operatorToken    = "operator-0123456789abcdef"
	applicationToken = "application-0123456789abcdef"
)

// seller is a mesh of two nodes that sells an API. Each node writes its access log to logs/NAME/access.log in dir.
type seller struct {
	t     *testing.T
	dir   string
	nodes []*nodetest.Node
}

// startSeller serves a route file in which the address 127.0.0.1:9000 stands for service.
func startSeller(t *testing.T, routes string, service http.HandlerFunc) *seller {
	t.Helper()
	s := &seller{t: t, dir: t.TempDir()}
	tokens := s.save("tokens", "ops write "+operatorToken+"\napp tenants "+applicationToken+"\n")
	args := []string{"--admin-tokens", tokens, "--access-log", "all", "--shed-cpu", "0", "--profile", "wan", "--allow-chaos"}
	meshgw := programs.Build(t, programs.Meshgw)
	for _, name := range []string{"a", "b"} {
		own := slices.Concat(args, []string{"--access-log-file", s.save("logs/"+name+"/access.log", "")})
		n := nodetest.Start(t, nodetest.Config{Name: name, Program: meshgw, Dir: s.dir, Args: own, Token: operatorToken})
		s.nodes = append(s.nodes, n)
		args = append(args, "--join", n.Listen.Gossip)
	}
	poll.Until(t, "both nodes have joined", func() bool {
		mesh, err := s.nodes[0].Admin.Mesh(t.Context())
		return err == nil && len(mesh.Members) == len(s.nodes)
	})
	server := httptest.NewServer(service)
	t.Cleanup(server.Close)
	s.nodes[0].Apply(strings.ReplaceAll(routes, "http://127.0.0.1:9000", server.URL))
	return s
}

func (s *seller) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *seller) save(name, text string) (path string) {
	s.t.Helper()
	path = filepath.Join(s.dir, name)
	s.must(os.MkdirAll(filepath.Dir(path), 0o700))
	s.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// signUp returns the first key of a new tenant.
func (s *seller) signUp(name string, ask api.TenantSignUp) string {
	s.t.Helper()
	result, err := s.nodes[0].Admin.CreateTenant(s.t.Context(), name, ask, api.TenantOptions{Wait: "all"})
	s.must(err)
	return result.Key
}

// call repeats a request at a node until it gets a status. A node may have to fetch a share of the quota first.
func (s *seller) call(node int, path, key, body string, status int) {
	s.t.Helper()
	poll.NoError(s.t, fmt.Sprint(path, " gets ", status), func() error {
		header := http.Header{"X-Api-Key": {key}, "Content-Type": {"application/json"}}
		if got, text := post(s.t, "http://"+s.nodes[node].Listen.HTTP+path, body, header); got != status {
			return fmt.Errorf("got %d %s", got, text)
		}
		return nil
	})
}

func post(t *testing.T, url, body string, header http.Header) (status int, text string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(response.Body)
	if err := cmp.Or(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(data)
}

// shell runs a command in the seller's directory.
func (s *seller) shell(command string, env ...string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", command)
	cmd.Dir = s.dir
	cmd.Env = slices.Concat(env, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir})
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// blockOf returns the code block with a language in a section of the manual.
func blockOf(t *testing.T, name, section, language string) string {
	t.Helper()
	page, err := docpage.Read(repo.Path(t, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range page.Blocks {
		if b.Section == section && b.Language == language {
			return b.Text
		}
	}
	t.Fatalf("%s has no %s block under %q", name, language, section)
	return ""
}
