package programs

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

func TestEveryCloneCreatesTheSameReleaseTags(t *testing.T) {
	t.Parallel()
	script := repo.Path(t, "scripts/release/tag-releases.sh")
	dir := t.TempDir()
	shell := func(commands string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", commands, "sh", script)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
		out, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	if out, err := shell(`git init --quiet && mkdir -p scripts/release && cp "$1" scripts/release/
		for version in 0.1.0 0.2.0; do
			git -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message $version
			echo $version $(git rev-parse HEAD) >>scripts/release/releases.txt
		done
		sh scripts/release/tag-releases.sh && sh scripts/release/tag-releases.sh
		git tag --format '%(refname:short) %(objectname)' | cut -c 2- | diff - scripts/release/releases.txt`); err != nil {
		t.Fatalf("the tags are not the listed commits: %v\n%s", err, out)
	}

	out, err := shell("git tag --force v0.2.0 v0.1.0 && git tag --delete v0.1.0 && sh scripts/release/tag-releases.sh")
	if err == nil || !strings.Contains(out, "the tag v0.2.0 points to") {
		t.Errorf("with a wrong tag: got %v and %q", err, out)
	}
	if tags, err := shell("git tag"); err != nil || tags != "v0.2.0" {
		t.Errorf("a failed run left the tags %q, %v", tags, err)
	}
}
