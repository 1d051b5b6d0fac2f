package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable"
)

func routesCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "routes",
		Short: "Check, change and show the route table",
		Example: `  meshgw routes validate routes.yaml
  meshgw routes diff routes.yaml
  meshgw routes apply routes.yaml --wait all -m "orders move to eu"`,
	},
		validateCommand(), applyCommand(), routesListCommand(), routesDeleteCommand(), getCommand(), showCommand(),
		diffCommand(), historyCommand(), undoCommand(), rollbackCommand(), retryCommand(), explainCommand(),
		schemaCommand(), trialCommand(),
	)
}

func getCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "get",
		Short:   "Print the current route table as a route file",
		Example: "  meshgw routes get > routes.yaml\n  meshgw routes get --owners > export.yaml\n  meshgw routes get -o json",
		Args:    cli.NoArgs,
	}
	owners := cmd.Flags().Bool("owners", false,
		"also list the controllers that own objects, so that applying the file restores them")
	return documentCommand(cmd, func(client *api.Client, _ []string, asJSON bool) ([]byte, error) {
		if *owners {
			return client.Backup(cmd.Context(), asJSON)
		}
		return completeDocument(cmd.Context(), client, asJSON)
	})
}

func showCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show VERSION",
		Short:   "Print the route table of an earlier version",
		Example: "  meshgw routes show 12\n  meshgw routes show 12@eu-1",
		Args:    cobra.ExactArgs(1),
	}
	return documentCommand(cmd, func(client *api.Client, args []string, asJSON bool) ([]byte, error) {
		doc, _, err := client.Document(cmd.Context(), args[0], asJSON)
		return doc, err
	})
}

// documentCommand completes a command that prints the route file which fetch returns.
func documentCommand(
	cmd *cobra.Command,
	fetch func(client *api.Client, args []string, asJSON bool) ([]byte, error),
) *cobra.Command {
	output := addOutputFlag(cmd, "yaml", "json")
	flags := addClientFlags(cmd)
	get := func(args []string) ([]byte, error) {
		client, err := flags.client()
		if err != nil {
			return nil, err
		}
		return fetch(client, args, output.value == "json")
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		doc, err := get(args)
		if routetable.HasHidden(doc) && !flags.hasToken() {
			// The user has not chosen the role read, and would not notice that an export is useless.
			flags.needsSecrets = true
			doc, err = get(args)
		}
		if err != nil {
			return err
		}
		if routetable.HasHidden(doc) {
			printf(
				cmd.ErrOrStderr(),
				"warning: values that may be secret are hidden, because your token only reads. Applying this file to the same mesh keeps the real values, but another mesh cannot restore them\n",
			)
		}
		_, err = printable.Writer{Out: cmd.OutOrStdout(), YAML: output.value != "json"}.Write(doc)
		return err
	}
	return cmd
}

func historyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "history",
		Short:   "List recent changes to the route table, newest first",
		Example: "  meshgw routes history\n  meshgw routes history --diff",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	diff := cmd.Flags().Bool("diff", false, "show what each version has changed")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		all, err := client.History(cmd.Context())
		if err != nil {
			return err
		}
		if output.value == "json" {
			return printJSON(cmd.OutOrStdout(), all)
		}
		if *diff {
			printHistoryDiffs(cmd.OutOrStdout(), all)
			return nil
		}
		trials, err := client.Trials(cmd.Context())
		if err != nil {
			return err
		}
		return printHistory(cmd.OutOrStdout(), all, trials.Ended)
	})
}

// printHistory prints the changes of the table and, between them, the trials that have ended.
func printHistory(w io.Writer, all []api.Changeset, ended []api.Trial) error {
	t := newTable(w)
	printf(t, "CHANGESET\tAT\tBY\tCHANGES\tCONFLICT\tWHY\n")
	for _, c := range all {
		for len(ended) > 0 && ended[0].End.At.After(c.At) {
			printEndedTrial(t, ended[0])
			ended = ended[1:]
		}
		conflict := "-"
		if c.Conflict {
			conflict = "yes"
		}
		at := c.At.Local().Format(time.DateTime)
		printf(t, "%s\t%s\t%s\t%d\t%s\t%s\n", c.ID, at, authorText(c), len(c.Changes), conflict, c.Message)
	}
	for _, e := range ended {
		printEndedTrial(t, e)
	}
	return t.Flush()
}

// authorText says who made a change, and for which team.
func authorText(c api.Changeset) string {
	if c.Team != "" {
		return c.By + " (team " + c.Team + ")"
	}
	return orDash(c.By)
}

// printHistoryDiffs prints each changeset, followed by the differences of its objects.
func printHistoryDiffs(w io.Writer, all []api.Changeset) {
	for i, c := range all {
		if i > 0 {
			printf(w, "\n")
		}
		printf(w, "version %s, %s, by %s", c.ID, c.At.Local().Format(time.DateTime), authorText(c))
		if c.Conflict {
			printf(w, ", partly overwritten by a concurrent edit")
		}
		if c.Message != "" {
			printf(w, ": %s", c.Message)
		}
		printf(w, "\n")
		printChanges(w, c.Changes)
	}
}

// failureWatch is how long to watch for failing requests after a change.
const failureWatch = time.Second

// printFailures prints a finding of the doctor that requests fail since this version.
func printFailures(ctx context.Context, w io.Writer, client *api.Client, version uint64) {
	if caller, err := client.Caller(ctx); err == nil && caller.Team != "" {
		return // teams may not ask the doctor
	}
	if !loop.Pause(ctx, failureWatch) {
		return
	}
	d, err := client.Doctor(ctx)
	if err != nil {
		return // the token may not allow it, and the change itself has succeeded
	}
	for _, check := range d.Checks {
		for _, f := range check.Findings {
			if strings.HasPrefix(f.Change, fmt.Sprintf("%d@", version)) {
				printf(w, "%s\nto undo the change: %s\n", f.What, f.Next)
			}
		}
	}
}
