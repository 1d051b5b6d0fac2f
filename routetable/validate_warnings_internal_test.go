package routetable

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestTheManualListsEveryWarning(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/warnings.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []warning
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllSubmatch(page, -1) {
		listed = append(listed, warning(row[1]))
	}
	if want := allWarnings(); !slices.Equal(listed, want) {
		t.Errorf("the manual lists %q, want %q", listed, want)
	}
}
