package main

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/printable"
)

func doctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find problems in the whole mesh and suggest what to run next",
		Long: `doctor collects reports from all nodes and checks the following, in this order: whether
all nodes serve the same routes; upstreams and circuit breakers; members, the network and
clocks; CPU, memory, file descriptors and connections; recent errors; certificates and
keys; and latency and unusual traffic.

Problems with the same cause are one incident. The incidents come first, ranked by harm:
those that are harming clients, those that are contained, and those that are over.

A route has a problem if at least 5 % of its requests fail, if its latency rises sharply,
or if it began to reject requests with a change in the last ten minutes. A few errors and
a change of volume are notes, which do not affect the exit code.

Exit codes: 0 no problem found; 1 problems found; 2 the node could not be reached or
rejected the request.`,
		Example: "  meshgw doctor\n  meshgw doctor -o json --admin http://127.0.0.1:9902",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	showsAll := cmd.Flags().Bool("all", false, "print all findings of each incident, instead of the first three")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		d, err := client.Doctor(cmd.Context())
		if err != nil {
			return diagnosisFailed{err}
		}
		err = show(cmd.OutOrStdout(), output.value, d, func(w io.Writer, d api.Diagnosis) error {
			printIncidents(w, d.Incidents, *showsAll, clientArgs(cmd))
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
			flags += " --" + name + " " + printable.ShellWord(value)
		}
	}
	return flags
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

// findingIndent aligns findings with the names of the checks.
const findingIndent = "            "

// shownParts is the number of an incident's findings that are printed by default. More would hide the next incident.
const shownParts = 3

// printIncidents prints the incidents in the node's order, with a heading for each state.
func printIncidents(w io.Writer, incidents []api.Incident, showsAll bool, flags string) {
	meanings := map[string]string{
		api.IncidentHarming:   "clients are affected now",
		api.IncidentContained: "no harm to clients is visible",
		api.IncidentOver:      "the requests succeed again",
	}
	if slices.ContainsFunc(incidents, func(i api.Incident) bool { return i.Code == "guard_open" }) {
		meanings[api.IncidentContained] = "requests succeed, but some can get past a guard"
	}
	const partIndent = findingIndent + "    "
	for i, incident := range incidents {
		if i == 0 || incident.State != incidents[i-1].State {
			printf(w, "%-10s  %s\n", strings.ToUpper(incident.State), meanings[incident.State])
		}
		printFinding(w, findingIndent, "-", incident.Finding, flags)
		for n, part := range incident.Parts {
			if n == shownParts && !showsAll {
				printf(w, "%sand more: meshgw doctor --all%s\n", partIndent, flags)
				break
			}
			printFinding(w, partIndent, "-", part, flags)
		}
	}
	if len(incidents) > 0 {
		printf(w, "\n")
	}
}

// isPartOf reports whether one of the incidents has a note as its first line or among its parts.
func isPartOf(incidents []api.Incident, note api.Finding) bool {
	if note.Upstream == "" && note.Requests == "" {
		return false // only notes about an upstream or about requests show the effect of an incident
	}
	// The texts can differ, because the first line of an incident also has its rate of failures.
	isNote := func(f api.Finding) bool {
		hasSameSubject := f.Upstream == note.Upstream && f.Region == note.Region && f.Requests == note.Requests
		return f.Code == note.Code && hasSameSubject
	}
	return slices.ContainsFunc(incidents, func(incident api.Incident) bool {
		return isNote(incident.Finding) || slices.ContainsFunc(incident.Parts, isNote)
	})
}

// printDiagnosis prints the checks, with the notes that no incident has.
func printDiagnosis(w io.Writer, d api.Diagnosis, flags string) error {
	for i, c := range d.Checks {
		verdict := "ok     "
		if !c.OK {
			verdict = "FINDING"
		}
		printf(w, "%d  %s  %-12s  %s\n", i+1, verdict, c.Name, c.Summary)
		for _, f := range c.Notes {
			if !isPartOf(d.Incidents, f) {
				printFinding(w, findingIndent, "note:", f, flags)
			}
		}
	}
	printUnanswered(w, d.Unanswered)
	return nil
}

func printFinding(w io.Writer, indent, mark string, f api.Finding, flags string) {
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
