package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/internal/version"
)

// A Protocol is a protocol that a program speaks, with its newest version.
type Protocol struct {
	Name    string
	Prefix  string // printed before the version in text, such as the v of v1
	Version int
}

// addVersion adds the flag --version and the version command.
func addVersion(root *cobra.Command, protocols []Protocol) {
	addVersionFlag(root)
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version and the commit",
		Example: fmt.Sprintf("  %[1]s version\n  %[1]s version -o json", root.Name()),
		Args:    NoArgs,
	}
	format := cmd.Flags().StringP("output", "o", "text", "output format: `text|json`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch *format {
		case "text":
			return printVersion(cmd.OutOrStdout(), root.Name(), protocols)
		case "json":
			return printVersionJSON(cmd.OutOrStdout(), protocols)
		}
		return Usage(fmt.Errorf("--output must be one of text|json, got %q", *format))
	}
	root.AddCommand(cmd)
}

// addVersionFlag adds the flag --version. Cobra's own flag would need a text/template for this
// format. A program that executes a template must keep every exported method of its types, which
// makes the program several megabytes larger.
func addVersionFlag(root *cobra.Command) {
	asked := root.Flags().BoolP("version", "v", false, "version for "+root.Name())
	run := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if !*asked {
			return run(cmd, args)
		}
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s %s (commit %s)\n", root.Name(), version.Number, version.Commit())
		return err
	}
}

func printVersion(w io.Writer, program string, protocols []Protocol) error {
	text := fmt.Sprintf("%s %s\ncommit %s\ngo %s\n", program, version.Number, version.Commit(), runtime.Version())
	var names []string
	for _, p := range protocols {
		names = append(names, fmt.Sprintf("%s %s%d", p.Name, p.Prefix, p.Version))
	}
	if len(names) > 0 {
		text += "protocols " + strings.Join(names, ", ") + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func printVersionJSON(w io.Writer, protocols []Protocol) error {
	versions := map[string]int{}
	for _, p := range protocols {
		versions[p.Name] = p.Version
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(struct {
		Version   string         `json:"version"`
		Commit    string         `json:"commit"`
		Go        string         `json:"go"`
		Protocols map[string]int `json:"protocols,omitempty"`
	}{version.Number, version.Commit(), runtime.Version(), versions})
}
