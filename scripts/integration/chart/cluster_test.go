//go:build kubernetes

package chart

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

var lab = flag.String("chart.lab", "", "the directory that scripts/integration/test-chart has prepared")

const currentChart = "../../../deploy/helm/meshgw"

func oldChart() string { return filepath.Join(*lab, "0.6.0") }

func clusterProgram(name string) string { return filepath.Join(*lab, "cluster/bin", name) }

// cluster is an API server, as one test sees it.
type cluster struct {
	t       *testing.T
	env     []string
	helmBin string
}

// startCluster starts etcd and an API server on the loopback interface.
func startCluster(t *testing.T, helm string) cluster {
	t.Helper()
	if *lab == "" {
		t.Fatal("run these tests with scripts/integration/test-chart")
	}
	dir := t.TempDir()
	token := rand.Text()
	port := rig.FreePort(t)
	store := fmt.Sprintf("http://127.0.0.1:%d", rig.FreePort(t))
	kubeconfig := fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c,
  clusters: [{name: c, cluster: {server: "https://127.0.0.1:%d", certificate-authority: certs/apiserver.crt}}],
  users: [{name: c, user: {token: %s}}], contexts: [{name: c, context: {cluster: c, user: c}}]}`, port, token)
	write(t, filepath.Join(dir, "kubeconfig"), kubeconfig, 0o600)
	write(t, filepath.Join(dir, "tokens.csv"), token+",admin,admin,system:masters\n", 0o600)
	c := cluster{t: t, helmBin: filepath.Join(*lab, helm, "bin/helm")}
	c.env = []string{"KUBECONFIG=" + filepath.Join(dir, "kubeconfig"), "HOME=" + dir}
	c.must("", "openssl", "genrsa", "-out", filepath.Join(dir, "accounts.key"), "2048")
	start := func(name string, args ...string) {
		cmd := exec.Command(clusterProgram(name), args...)
		cmd.Dir = dir
		nodetest.Run(t, name, cmd)
	}
	start("etcd", "--unsafe-no-fsync", "--listen-client-urls="+store, "--advertise-client-urls="+store,
		fmt.Sprintf("--listen-peer-urls=http://127.0.0.1:%d", rig.FreePort(t)))
	start("kube-apiserver", "--etcd-servers="+store, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		fmt.Sprint("--secure-port=", port), "--cert-dir=certs", "--token-auth-file=tokens.csv",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=192.0.2.0/24", "--service-account-issuer=test",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")
	poll.Within(t, 5*time.Minute, "the API server is ready", func() error {
		_, err := c.run("", clusterProgram("kubectl"), "get", "service", "kubernetes")
		return err
	})
	return c
}

func write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// run returns a program's standard output. Its error includes the standard error.
func (c cluster) run(stdin, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Env = c.env
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(program), strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

func (c cluster) must(stdin, program string, args ...string) string {
	c.t.Helper()
	out, err := c.run(stdin, program, args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return out
}

func (c cluster) kubectl(args ...string) string {
	c.t.Helper()
	return c.must("", clusterProgram("kubectl"), args...)
}

func (c cluster) apply(manifest string) {
	c.t.Helper()
	c.must(manifest, clusterProgram("kubectl"), "apply", "-f", "-")
}

// get decodes an object, such as service/meshgw.
func (c cluster) get(name string, into any) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(c.kubectl("get", name, "-o", "json")), into); err != nil {
		c.t.Fatal(err)
	}
}

// tryUpgrade installs or upgrades the release meshgw with a values file.
func (c cluster) tryUpgrade(chart, values string, flags ...string) error {
	args := []string{"upgrade", "--install", "meshgw", chart, "--no-hooks", "--values", "-"}
	if !slices.Contains(flags, "--reuse-values") && !slices.Contains(flags, "--reset-then-reuse-values") {
		args = append(args, "--reset-values") // Helm reuses the values if the file is empty
	}
	_, err := c.run(values, c.helmBin, append(args, flags...)...)
	return err
}

func (c cluster) upgrade(chart, values string, flags ...string) {
	c.t.Helper()
	if err := c.tryUpgrade(chart, values, flags...); err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) uninstall() {
	c.t.Helper()
	c.must("", c.helmBin, "uninstall", "meshgw", "--ignore-not-found")
}
