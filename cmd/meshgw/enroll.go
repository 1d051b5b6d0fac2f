package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/enroll/setup"
	"github.com/meshgw/meshgw/node/settings"
)

func initCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Set up the first node of a new mesh",
		Long: `init creates the gossip key, the mesh CA and the certificate of this node, and stores them in
the data directory. If systemd has the unit meshgw.service, init uses the unit's settings file
and starts the node. Otherwise it writes meshgw.yaml and prints the command to run.

Add more machines with 'meshgw invite'. The nodes renew their certificates automatically.
On a machine that is already a node, init only applies changed flags and starts the node.`,
		Example: "  sudo meshgw init --region eu",
		Args:    cli.NoArgs,
	}
	options := addSetupFlags(cmd, "keyring", "join", "mesh-ca", "mesh-cert-lifetime")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		result, err := setup.Init(cmd.Context(), options())
		if err != nil {
			return err
		}
		printSetup(cmd.OutOrStdout(), result)
		printf(cmd.OutOrStdout(), "To add a machine, run 'meshgw invite' on a running node.\n")
		return nil
	}
	return cmd
}

func joinCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join TOKEN",
		Short: "Set up this machine as a node of an existing mesh",
		Long: `join fetches the mesh's credentials from the node that issued the token, and stores them in
the data directory. If systemd has the unit meshgw.service, join uses the unit's settings file
and starts the node. Otherwise it writes meshgw.yaml and prints the command to run.

'meshgw invite' prints a token. Other users of this machine can see command lines, so you
can pass - as TOKEN to read the token from standard input. If join is interrupted, run the
same command again. On a machine that is already a node of the token's mesh, join only
applies changed flags and starts the node.`,
		Example: "  sudo meshgw join mgw1-AA0xMC4w...\n  sudo meshgw join --region us - < token.txt",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("%s takes one token, which 'meshgw invite' prints", cmd.CommandPath())
			}
			return nil
		},
	}
	options := addSetupFlags(cmd)
	force := cmd.Flags().Bool("force", false,
		"join even if this machine already belongs to a mesh; its data is moved aside")
	wait := cmd.Flags().Duration("wait", 90*time.Second,
		"how long to keep trying while the inviting node is down, or a running node has this node's name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text := strings.Join(args, " ") // a wrapped line arrives in pieces
		if text == "-" {
			data, err := io.ReadAll(io.LimitReader(cmd.InOrStdin(), 64<<10))
			if err == nil {
				data, err = textfile.Decode(data)
			}
			if err != nil {
				return fmt.Errorf("read the token: %w", err)
			}
			text = string(data)
		}
		token, err := enroll.ParseToken(text)
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		o := options()
		o.Force = *force
		o.Wait = *wait
		o.Waiting = func(why error) {
			printf(cmd.ErrOrStderr(), "%s\nTrying again for up to %s.\n", multiline(why.Error()), *wait)
		}
		result, err := setup.Join(cmd.Context(), token, o)
		if err == nil {
			printSetup(cmd.OutOrStdout(), result)
		}
		return err
	}
	return cmd
}

// addSetupFlags adds the flags that init and join share, and the flags of further node settings.
func addSetupFlags(cmd *cobra.Command, more ...string) func() setup.Options {
	file := cmd.Flags().String("config", "",
		"settings `FILE` to create or change; or set MESHGW_CONFIG (default: the file of the systemd unit, otherwise meshgw.yaml)")
	noStart := cmd.Flags().Bool("no-start", false, "do not start the node through systemd")
	flags := append(more,
		"node", "region", "zone", "data-dir", "advertise", "bind", "profile", "http", "mesh", "admin", "rpc")
	defaults := map[string]string{
		"bind":     ":7946",
		"data-dir": "/var/lib/meshgw with systemd, otherwise meshgw-data beside the settings file",
		"keyring":  "a new key",
		"mesh":     ":7443",
	}
	if cmd.Name() == "join" {
		defaults["region"] = "the region of the token, or of the inviting node"
		defaults["profile"] = "the profile of the inviting node"
	}
	given := map[string][]string{}
	for _, s := range settings.Settings() {
		if absent := defaults[s.Flag]; absent != "" {
			s.Default = ""
			s.Absent = absent
		}
		if slices.Contains(flags, s.Flag) {
			addSetting(cmd, s, given)
		}
	}
	return func() setup.Options {
		addEnvironment(given, flags, cmd.ErrOrStderr())
		return setup.Options{
			Config:  cmp.Or(*file, settings.BareValue(os.Getenv("MESHGW_CONFIG"))),
			Flags:   given,
			Environ: os.Environ(),
			NoStart: *noStart,
		}
	}
}

// addEnvironment adds the variables of the offered flags to given, and names the variables of all other settings. Those
// are not stored, because they can be secret and all users can read the settings file.
func addEnvironment(given map[string][]string, offered []string, warnings io.Writer) {
	for _, s := range settings.Settings() {
		value := settings.BareValue(os.Getenv(s.Env()))
		switch {
		case value == "" || given[s.Flag] != nil:
		case s.Flag == "admin":
			printf(
				warnings,
				"warning: %s is not stored, because it may name another node. To store it, use --admin.\n",
				s.Env(),
			)
		case slices.Contains(offered, s.Flag):
			given[s.Flag] = []string{value}
		default:
			const format = "warning: %s is not stored. Set it in the node's environment too, or set %s in the settings file.\n"
			printf(warnings, format, s.Env(), s.Key)
		}
	}
}

func printSetup(w io.Writer, r setup.Result) {
	printf(w, "%s is set up in the region %s. Its settings are in %s.\n", r.Node, cmp.Or(r.Region, "default"), r.Config)
	for _, note := range r.Notes {
		printf(w, "%s\n", note)
	}
	switch {
	case r.Started:
		printf(w, "The node is running.\n")
	case r.Queued:
		printf(w, "systemd starts the node later in this boot.\n")
	case r.HasService:
		printf(w, "Start the node with:\n  systemctl enable --now meshgw\n")
	default:
		printf(w, "Start the node with:\n  meshgw agent --config %s\n", printable.ShellWord(r.Config))
	}
}

func inviteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Print the command with which a new machine joins the mesh",
		Long: `invite prints a 'meshgw join' command to run on the new machine. The token in that command
works once and for an hour, unless you set --count and --ttl. Keep the token secret: a machine
that joins can read all secrets of the mesh.

Only the node that issued a token can redeem it, so that node must be running when the new
machine joins. The mesh must have been set up with 'meshgw init'.`,
		Example: "  meshgw invite\n  meshgw invite --region us --count 20 --ttl 720h\n  meshgw invite --list\n  meshgw invite --cancel",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	machines := cmd.Flags().Int("count", 1, "let `N` machines join with the token, up to 1000")
	ttl := cmd.Flags().Duration("ttl", time.Hour, "how long the token is valid, up to 8760h")
	region := cmd.Flags().String("region", "",
		"region `NAME` of the new nodes, unless join has --region (default: the region of this node)")
	addresses := cmd.Flags().StringSlice("address", nil,
		"`HOST` or HOST:PORT at which the new machine reaches this node's gossip port (default: the advertised address)")
	cancel := cmd.Flags().Bool("cancel", false, "cancel all tokens that this node has issued")
	list := cmd.Flags().Bool("list", false, "list the tokens of this node with which machines can still join")
	for _, flag := range []string{"count", "ttl", "region", "address"} {
		cmd.MarkFlagsMutuallyExclusive("cancel", "list", flag)
	}
	return withClient(cmd, func(client *api.Client, _ []string) error {
		if *list {
			open, err := client.Invitations(cmd.Context())
			if err != nil {
				return err
			}
			return show(cmd.OutOrStdout(), output.value, open, printInvitations)
		}
		if *cancel {
			canceled, err := client.CancelInvitations(cmd.Context())
			if err != nil {
				return err
			}
			return show(cmd.OutOrStdout(), output.value, canceled, func(w io.Writer, c api.CanceledInvitations) error {
				printf(w, "canceled %s of %s\n", prose.Count(c.Count, "token"), c.Node)
				return nil
			})
		}
		if *machines < 1 {
			return fmt.Errorf("%w: --count must be at least 1", errUsage)
		}
		invitation, err := client.Invite(cmd.Context(), api.InviteRequest{
			Count:     *machines,
			TTL:       ttl.String(),
			Region:    *region,
			Addresses: *addresses,
		})
		if err != nil {
			return asUsageError(err)
		}
		return show(cmd.OutOrStdout(), output.value, invitation, func(w io.Writer, i api.Invitation) error {
			// The explanation goes to standard error, so that scripts get only the command.
			expires := i.Expires.UTC().Format(time.DateTime + " MST")
			printf(cmd.ErrOrStderr(), "Run this command as root on %s before %s. It connects to %s at %s.\n",
				prose.Count(i.Count, "new machine"), expires, i.Node, strings.Join(i.Addresses, " or "))
			printf(w, "meshgw join %s\n", i.Token)
			return nil
		})
	})
}

func printInvitations(w io.Writer, open api.OpenInvitations) error {
	if len(open.Invitations) == 0 {
		printf(w, "%s has no open tokens\n", open.Node)
		return nil
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	printf(table, "ID\tEXPIRES\tUSED\tREGION\n")
	for _, i := range open.Invitations {
		expires := i.Expires.UTC().Format(time.DateTime + " MST")
		printf(table, "%s\t%s\t%d of %d\t%s\n", i.ID, expires, i.Used, i.Count, cmp.Or(i.Region, "-"))
	}
	return table.Flush()
}

// revokeNode runs 'remove --revoke'.
func revokeNode(cmd *cobra.Command, client *api.Client, request api.RevokeRequest) error {
	r, err := client.RevokeNode(cmd.Context(), request)
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	if request.DryRun {
		printf(w, "%s can be revoked. These nodes would get a new gossip key and a new CA:\n", r.Node)
	} else {
		printf(w, "%s was revoked. These nodes have a new gossip key and a new CA:\n", r.Node)
	}
	for _, n := range r.Remaining {
		if n.InvitedBy == "" {
			printf(w, "  %s\n", n.Name)
		} else {
			printf(w, "  %s, invited by %s\n", n.Name, n.InvitedBy)
		}
	}
	if len(r.LeftOut) > 0 {
		const most = 20 // an autoscaling group leaves thousands of names
		names := prose.List(r.LeftOut, most)
		printf(
			w,
			"These nodes have joined but are not members now. They miss the new keys, and can only come back with 'meshgw join --force': %s\n",
			names,
		)
		printf(
			w,
			"Each of them must stay off until it has joined again. Do not start it before, because it would still trust %s and take routes from it.\n",
			r.Node,
		)
	}
	printf(w, "%s could also read these secrets, which a revocation does not replace:\n", r.Node)
	for _, secret := range r.Exposed {
		printf(w, "  - %s\n", secret)
	}
	if !r.Removed && !request.DryRun {
		printf(w, "%s is still in the member list. When it is shown as failed, run: meshgw remove %s\n",
			r.Node, printable.ShellWord(r.Node))
	}
	return nil
}
