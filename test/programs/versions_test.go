package programs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/version"
	"github.com/meshgw/meshgw/test/repo"
)

// versionsIn returns what the first group of pattern matches in a file of the repository.
func versionsIn(t *testing.T, file, pattern string) (versions []string) {
	t.Helper()
	text := repo.Read(t, file)
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(string(text), -1) {
		versions = append(versions, match[1])
	}
	return versions
}

func TestTheChartHasTheVersionOfThePrograms(t *testing.T) {
	got := versionsIn(t, "deploy/helm/meshgw/Chart.yaml", `^(?:version|appVersion): "?([^"\s]+)`)
	if want := []string{version.Number, version.Number}; !slices.Equal(got, want) {
		t.Errorf("version and appVersion are %q, want %q", got, want)
	}
}

func TestTheChangelogHasADatedSectionForEveryRelease(t *testing.T) {
	want := versionsIn(t, "scripts/release/releases.txt", `^(\d\S+) [0-9a-f]{7,}$`)
	if !strings.HasSuffix(version.Number, "-dev") {
		want = append(want, version.Number) // a commit can't list itself, so the next commit adds it
	}
	slices.Reverse(want)
	if got := versionsIn(t, "CHANGELOG.md", `^## \[(\d\S+)\] - \d{4}-\d\d-\d\d$`); !slices.Equal(got, want) || len(got) == 0 {
		t.Errorf("the changelog has the versions %q, want %q", got, want)
	}
}
