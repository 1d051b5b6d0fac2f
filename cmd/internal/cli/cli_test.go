package cli_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/version"
)

// run runs a program that, like three of the real ones, does its main job without a subcommand.
func run(t *testing.T, args ...string) (code int, output string) {
	t.Helper()
	root := &cobra.Command{Use: "prog"}
	listen := root.PersistentFlags().String("listen", "", "")
	publish := root.Flags().Bool("publish", false, "")
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		cmd.Printf("serving listen=%s publish=%v\n", *listen, *publish)
		return nil
	}
	check := &cobra.Command{Use: "check", Args: cli.NoArgs}
	file := check.Flags().StringP("file", "f", "", "")
	check.RunE = func(*cobra.Command, []string) error {
		if *file == "" {
			return cli.Usage(errors.New("--file is missing"))
		}
		return fmt.Errorf("checked %s with listen=%s", *file, *listen)
	}
	root.AddCommand(check)
	cli.Program(root)
	var out strings.Builder
	err := cli.Execute(t.Context(), root, args, &out, &out)
	return cli.Report(&out, root.Name(), err), out.String()
}

func TestCommandLines(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"", 0, "serving listen= publish=false"},
		{"--listen :1 --publish", 0, "serving listen=:1 publish=true"},
		{"-listen :1", 2, `--listen`},
		{"--listen check", 0, "serving listen=check"},
		{"--help", 0, "Available Commands:"},
		{"help check", 0, "--file"},
		{"--version", 0, "prog " + version.Number + " (commit "},
		{"--listen :1 version", 0, "prog " + version.Number + "\ncommit "},
		{"completion zsh", 0, "#compdef prog"},
		{"--listen :1 check -f a.yaml", 1, "prog: checked a.yaml with listen=:1"},
		{"check -f=a.yaml", 1, "prog: checked a.yaml"},
		{"check", 2, "prog: --file is missing"},
		{"--publish check -f a.yaml", 2, "unknown flag: --publish"},
		{"chek", 2, `did you mean "check"?`},
		{"--listen :1 extra", 2, `unknown command "extra"`},
		{"--listen :1 -- extra", 2, `unknown command "extra"`},
		{"check -f a.yaml b.yaml", 2, "Run 'prog check --help' for usage."},
		{"--lisen :1", 2, `did you mean "--listen"`},
		{"help nothing", 2, `unknown command "nothing"`},
		{"completion tcsh", 2, `unknown command "tcsh"`},
		{"version -o xml", 2, "text|json"},
	} {
		code, out := run(t, strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(out, c.want) || (code != 0 && strings.Contains(out, "serving")) {
			t.Errorf("prog %s: got exit code %d and %q, want %d and %q", c.args, code, out, c.code, c.want)
		}
	}
}

func TestTheVersionAsJSON(t *testing.T) {
	_, out := run(t, "version", "-o", "json")
	var got struct{ Version, Commit, Go string }
	if err := json.Unmarshal([]byte(out), &got); err != nil || got.Version != version.Number || got.Commit != version.Commit() || got.Go == "" {
		t.Errorf("got %s, %v", out, err)
	}
}
