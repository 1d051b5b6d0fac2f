package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/printable"
)

func teamCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "team",
		Short: "Show the areas in which teams deploy their own routes",
		Long: `Operators declare teams in the key teams of a route file. A token with the role team:NAME
or team-read:NAME reaches only that team's objects. With --team NAME, a token with the role
write or read acts for the team.`,
		Example: "  meshgw team show",
	}, teamShowCommand())
}

func teamShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Print your team's areas, addresses and grants",
		Long: `show prints the declaration of the token's team, or of the team that --team names. Other
tokens get the declarations of all teams. Values that may be secret are hidden.`,
		Example: "  meshgw team show\n  meshgw team show --team orders -o json",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "yaml", "json")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		doc, err := client.Teams(cmd.Context(), output.value == "json")
		if err != nil {
			return err
		}
		_, err = printable.Writer{Out: cmd.OutOrStdout(), YAML: output.value != "json"}.Write(doc)
		return err
	})
}

// addTeamFlags adds --team to the commands that teams may use.
func addTeamFlags(root *cobra.Command) {
	for _, path := range []string{
		"team show",
		"routes validate", "routes diff", "routes apply", "routes delete", "routes undo",
		"routes list", "routes get", "routes show", "routes history", "routes explain",
		"routes trial show", "routes trial grow", "routes trial promote", "routes trial stop",
		"endpoint drain", "endpoint undrain", "endpoint drains",
		"secret put", "secret list", "secret remove",
		"requests", "trace",
	} {
		cmd, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			panic("there is no command " + path)
		}
		cmd.Flags().String("team", "",
			"act for the team `NAME`, and reach only its objects; a team's token does not need this")
	}
}

// withTeamOf returns a client that acts for the team that the command's flag names, if it has that flag.
func withTeamOf(cmd *cobra.Command, client *api.Client) (*api.Client, error) {
	if cmd == nil || !cmd.Flags().Changed("team") {
		return client, nil
	}
	// A script's empty variable must not make the command act for the operators.
	name := cmd.Flags().Lookup("team").Value.String()
	if err := admincalls.CheckTeamName(name); err != nil {
		return nil, fmt.Errorf("%w: --team: %w", errUsage, err)
	}
	return client.WithTeam(name), nil
}

// inTurn returns a change that waits while the mesh's only trial is taken, and then tries again. If timeout is zero,
// it waits without a limit.
func inTurn(apply change, progress io.Writer, timeout time.Duration) change {
	return func(ctx context.Context, client *api.Client, o api.ApplyOptions, warn io.Writer) (api.Applied, error) {
		waiting := ctx
		if timeout > 0 {
			var cancel context.CancelFunc
			waiting, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		for {
			applied, err := apply(ctx, client, o, warn)
			if p, ok := errors.AsType[*api.Problem](err); !ok || p.Type != api.TypeTrialRunning {
				return applied, err
			}
			printf(progress, "another trial is running: waiting for its end\n")
			if !awaitNoTrial(waiting, client) {
				return applied, errors.New("nothing was changed: another trial is still running")
			}
		}
	}
}

// awaitNoTrial waits until no trial runs or the node cannot tell, and returns false if ctx ends first. Its pauses are
// random, so that the commands that wait do not all begin at once.
func awaitNoTrial(ctx context.Context, client *api.Client) bool {
	for loop.Pause(ctx, trialPollInterval+rand.N(2*trialPollInterval)) {
		all, err := client.Trials(ctx)
		if err != nil || (all.Running == nil && !all.Busy) {
			return ctx.Err() == nil
		}
	}
	return false
}
