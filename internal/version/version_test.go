package version

import (
	"runtime/debug"
	"testing"
)

func TestEveryKindOfBuildNamesItsCommitInTheSameForm(t *testing.T) {
	const revision = "96a354afa2e19a95299e5f04b15afce05e7cc0e2"
	checkout := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: revision}, {Key: "vcs.modified", Value: modified}}
	}
	for _, c := range []struct {
		name, module string
		settings     []debug.BuildSetting
		want         string
	}{
		{"checkout", "v0.3.0", checkout("false"), "96a354afa2e1"},
		{"checkout with changes", "v0.3.0+dirty", checkout("true"), "96a354afa2e1-dirty"},
		{"go install of a branch without tags", "v0.0.0-20261226120000-96a354afa2e1", nil, "96a354afa2e1"},
		{"go install of a branch after a tag", "v0.3.1-0.20261226120000-96a354afa2e1", nil, "96a354afa2e1"},
		{"go install of a release", "v0.4.0", nil, "v0.4.0"},
		{"go install of a release candidate", "v0.4.0-rc.1", nil, "v0.4.0-rc.1"},
		{"source archive", "(devel)", nil, "unknown"},
	} {
		if got := commitOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
