package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

var programNames = []string{"meshgw", "meshgw-docker", "meshgw-events", "meshgw-kubernetes", "meshgw-xds"}

// mustRun runs a command in dir with additional environment variables, and returns its output.
func mustRun(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v:\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

// builtVersion returns the version in the name of the chart that make dist has built.
func builtVersion(t *testing.T) string {
	t.Helper()
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(built(t, "meshgw-*.tgz")), "meshgw-"), ".tgz")
}

// go install reads a local repository in place of the public one. That repository has the
// current commit as its branch main, and no tags.
func TestGoInstallWorksForAllPrograms(t *testing.T) {
	t.Parallel()
	repository, empty, bin := t.TempDir(), t.TempDir(), t.TempDir()
	mustRun(t, repository, nil, "git", "init", "--quiet", "--bare", "--initial-branch=main")
	mustRun(t, "../../..", nil, "git", "push", "--quiet", "--no-follow-tags", repository, "HEAD:refs/heads/main")
	commit := mustRun(t, "../../..", nil, "git", "rev-parse", "HEAD")[:12]
	env := []string{
		"GOBIN=" + bin, "GOPRIVATE=github.com/meshgw/meshgw",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/meshgw/meshgw",
	}
	for _, program := range programNames {
		mustRun(t, empty, env, "go", "install", "github.com/meshgw/meshgw/cmd/"+program+"@main")
		want := fmt.Sprintf("%s %s (commit %s)", program, builtVersion(t), commit)
		if got := mustRun(t, empty, nil, filepath.Join(bin, program), "--version"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEachImageHasTheVersionThatItsProgramPrints(t *testing.T) {
	t.Parallel()
	version := builtVersion(t)
	for _, program := range programNames {
		image := readImage(t, built(t, program+"_"+version+"_image.tar"))
		config, err := image.ConfigFile()
		if err != nil {
			t.Fatal(err)
		}
		root := t.TempDir()
		unpack(t, mutate.Extract(image), root)
		path, labels := filepath.Join(root, config.Config.Entrypoint[0]), config.Config.Labels
		want := fmt.Sprintf("%s %s (commit %s)", program, version, labels["org.opencontainers.image.revision"])
		if got := mustRun(t, root, nil, path, "--version"); got != want || labels["org.opencontainers.image.version"] != version {
			t.Errorf("got %q and the labels %v, want %q", got, labels, want)
		}
	}
}
