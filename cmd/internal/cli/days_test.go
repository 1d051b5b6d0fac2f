package cli_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

// runWithDurations runs a subcommand that prints its flags.
func runWithDurations(t *testing.T, args string) (string, error) {
	t.Helper()
	sub := &cobra.Command{Use: "sub"}
	lasts := sub.Flags().Duration("for", 0, "how long")
	lifetime := sub.Flags().String("lifetime", "", "expire after `DURATION`")
	name := sub.Flags().String("name", "", "a name")
	var out strings.Builder
	sub.Run = func(*cobra.Command, []string) { fmt.Fprintf(&out, "%s,%s,%s", lasts, *lifetime, *name) }
	root := &cobra.Command{Use: "program"}
	root.AddCommand(sub)
	err := cli.Execute(t.Context(), cli.Program(root), strings.Fields("sub "+args), &out, io.Discard)
	return out.String(), err
}

func TestDurationFlagsAcceptDays(t *testing.T) {
	for args, want := range map[string]string{
		"--for 1d12h":    "36h0m0s,,",
		"--for -5s":      "-5s,,",
		"--lifetime 2d":  "0s,48h0m0s,",
		"--lifetime 90s": "0s,90s,",
		"--name 2d":      "0s,,2d",
	} {
		if got, err := runWithDurations(t, args); err != nil || got != want {
			t.Errorf("%s: got %q and the error %v, want %q", args, got, err, want)
		}
	}
}

func TestInvalidDaysAreWrongUsage(t *testing.T) {
	for _, args := range []string{"--for 2days", "--for d", "--for 999999999d", "--lifetime -1d"} {
		if _, err := runWithDurations(t, args); !errors.Is(err, cli.ErrUsage) {
			t.Errorf("%s: got the error %v, want wrong usage", args, err)
		}
	}
}

func TestTheHelpLeavesOutAZeroDuration(t *testing.T) {
	if help, err := runWithDurations(t, "--help"); err != nil || strings.Contains(help, "(default") {
		t.Errorf("got the error %v and the help:\n%s", err, help)
	}
}
