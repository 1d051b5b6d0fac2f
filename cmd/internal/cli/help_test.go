package cli_test

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func TestHelpIsWrappedSoThatExamplesStillRun(t *testing.T) {
	t.Setenv("COLUMNS", "50")
	root := cli.Group(&cobra.Command{
		Use: "prog",
		Long: `The first line of this paragraph is wider than the terminal,
and the columns are:
  KEY   The hash that identifies the key, which also takes
        a second line.
  KIND  Short.`,
		Example: `  prog send --name first --header 'x-beta: one two three' --last # sends a request`,
	})
	root.Flags().Bool("prune", false, "delete the objects that are not in the file")
	var out strings.Builder
	if err := cli.Execute(t.Context(), cli.Program(root), []string{"--help"}, &out, &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"The first line of this paragraph is wider than the\nterminal, and the columns are:\n",
		"  KEY   The hash that identifies the key, which\n        also takes a second line.\n  KIND  Short.\n",
		"  # sends a request\n  prog send --name first \\\n    --header 'x-beta: one two three' --last\n",
		"      --prune    delete the objects that are not\n                 in the file\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the help lacks\n%s\nin\n%s", want, &out)
		}
	}
}
