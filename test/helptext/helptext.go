// Package helptext checks the help of all commands of a program.
package helptext

import (
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// Check fails the test if the help of a command has a line that is wider than the terminal, loses a word when it is
// wrapped, or shows a value for a switch. help returns the output of the program for some arguments. Check sets an
// environment variable, so the test cannot be parallel.
func Check(t *testing.T, root *cobra.Command, help func(args []string) string) {
	t.Helper()
	args := append(strings.Fields(root.CommandPath())[1:], "--help")
	t.Setenv("COLUMNS", "1000")
	whole := help(args)
	if !strings.Contains(whole, "Usage:\n  "+root.CommandPath()) || strings.Contains(whole, "[=true") {
		t.Errorf("%s has this help:\n%s", root.CommandPath(), whole)
	}
	for _, width := range []int{72, 80, 120} {
		t.Setenv("COLUMNS", strconv.Itoa(width))
		wrapped := help(args)
		for line := range strings.SplitSeq(wrapped, "\n") {
			if utf8.RuneCountInString(line) > width {
				t.Errorf("%s: this line has more than %d columns:\n%s", root.CommandPath(), width, line)
			}
		}
		for word := range strings.FieldsSeq(whole) {
			if !strings.Contains(wrapped, word) {
				t.Errorf("%s: the help lacks %q at %d columns", root.CommandPath(), word, width)
			}
		}
	}
	for _, sub := range root.Commands() {
		Check(t, sub, help)
	}
}
