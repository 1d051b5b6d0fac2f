package main

import (
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/cli"
)

func doctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find problems in the whole mesh and suggest what to run next",
		Long: `doctor collects reports from all nodes and checks the following, in this order: whether
all nodes serve the same routes; upstreams and circuit breakers; members, the network and
clocks; CPU, memory, file descriptors and connections; recent errors; certificates and
keys; and latency and unusual traffic.

A route has a problem if at least 5 % of its requests fail, if its latency rises sharply,
or if it began to reject requests with a change in the last ten minutes. A few errors and
a change of volume are notes, which do not affect the exit code.

Exit codes: 0 no problem found; 1 problems found; 2 the node could not be reached or
rejected the request.`,
		Example: "  meshgw doctor\n  meshgw doctor -o json --admin http://127.0.0.1:9902",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		d, err := client.Doctor(cmd.Context())
		if err != nil {
			return diagnosisFailed{err}
		}
		err = show(cmd.OutOrStdout(), output.value, d, func(w io.Writer, d api.Diagnosis) error {
			return printDiagnosis(w, d, clientArgs(cmd))
		})
		return failIf(!d.OK, err)
	})
}

// diagnosisFailed wraps an error that prevented a diagnosis. Exit code 1 would mean that problems
// were found, so it must be 2.
type diagnosisFailed struct{ error }

func (b diagnosisFailed) Unwrap() error      { return b.error }
func (diagnosisFailed) Is(target error) bool { return target == errUsage }

// clientArgs returns the flags with which another command connects to the same node as cmd. The
// token is left out, since the result is printed.
func clientArgs(cmd *cobra.Command) (flags string) {
	for _, name := range []string{"admin", "ca", "cert", "key"} {
		if value := cmd.Flag(name).Value.String(); value != "" {
			flags += " --" + name + " " + shellQuote(value)
		}
	}
	return flags
}

// shellQuote quotes text for a shell if necessary.
func shellQuote(text string) string {
	if !strings.ContainsAny(text, " \t\n'\"\\$`&|;<>()*?[]{}~#!") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// withClientArgs adds flags to a suggested meshgw command that connects to a node, before its
// comment.
func withClientArgs(command, flags string) string {
	if !strings.HasPrefix(command, "meshgw ") ||
		strings.HasPrefix(command, "meshgw routes validate ") ||
		strings.Contains(command, " --help") {
		return command
	}
	command, comment, found := strings.Cut(command, " # ")
	command += flags
	if found {
		command += " # " + comment
	}
	return command
}

func printDiagnosis(w io.Writer, d api.Diagnosis, flags string) error {
	for i, c := range d.Checks {
		verdict := "ok     "
		if !c.OK {
			verdict = "FINDING"
		}
		printf(w, "%d  %s  %-12s  %s\n", i+1, verdict, c.Name, c.Summary)
		for _, f := range c.Findings {
			printFinding(w, "-", f, flags)
		}
		for _, f := range c.Notes {
			printFinding(w, "note:", f, flags)
		}
	}
	printUnanswered(w, d.Unanswered)
	return nil
}

func printFinding(w io.Writer, mark string, f api.Finding, flags string) {
	const indent = "            "
	printf(w, "%s%s %s", indent, mark, f.What)
	if !f.Since.IsZero() {
		printf(w, " (since %s)", f.Since.Local().Format(time.DateTime))
	}
	if len(f.Nodes) > 0 {
		printf(w, " [%s]", strings.Join(f.Nodes, " "))
	}
	printf(w, "\n%s  run: %s\n", indent, withClientArgs(f.Next, flags))
	if f.Requests != "" && !strings.HasPrefix(f.Next, "meshgw requests") {
		printf(w, "%s  list: %s%s\n", indent, requestsCommandFor(f.Requests), flags)
	}
}
