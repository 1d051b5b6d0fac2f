package routetable

import (
	"regexp"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

func TestTheManualListsEveryWarning(t *testing.T) {
	page := repo.Read(t, "docs/reference/warnings.md")
	var listed []warning
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllSubmatch(page, -1) {
		listed = append(listed, warning(row[1]))
	}
	if want := allWarnings(); !slices.Equal(listed, want) {
		t.Errorf("the manual lists %q, want %q", listed, want)
	}
}
