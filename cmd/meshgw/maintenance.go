package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

func maintenanceCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "maintenance",
		Short:   "Answer all requests for a host with a maintenance page",
		Example: "  meshgw maintenance on shop.example.com --allow 192.0.2.0/24\n  meshgw maintenance list\n  meshgw maintenance off shop.example.com",
	}, maintenanceOnCommand(), maintenanceOffCommand(), maintenanceListCommand())
}

func maintenanceOnCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "on HOST",
		Short: "Turn maintenance mode on for a host, on all nodes",
		Long: `All nodes answer the requests for HOST with status 503 and a page, until you run
'meshgw maintenance off'. The routes do not change. HOST can be a wildcard such as
'*.example.com', or '*' for all hosts. Running the command again replaces the options.

The command waits until all nodes and Envoys have applied the change. It exits with 1 if one
has not confirmed the change within a few seconds. The change stays in effect on the others.`,
		Example: `  meshgw maintenance on shop.example.com
  meshgw maintenance on shop.example.com --allow 192.0.2.0/24 --page maintenance.html --retry-after 30m -m "database upgrade"`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.MaintenanceRequest
	cmd.Flags().StringSliceVar(&ask.Allow, "allow", nil,
		"serve the clients in this address or network `CIDR` as usual; can be repeated")
	cmd.Flags().StringVar(&ask.RetryAfter, "retry-after", "",
		"send this `DURATION`, such as 30m, in the Retry-After header")
	cmd.Flags().StringVarP(&ask.Reason, "message", "m", "", "reason, shown by maintenance list but not to clients")
	page := cmd.Flags().String("page", "", "HTML `FILE` of up to 64 KiB to send instead of the built-in page")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) (err error) {
		ask.Host = args[0]
		if cmd.Flags().Changed("page") {
			if ask.Page, err = readPage(*page); err != nil {
				return fmt.Errorf("%w: --page: %w", errUsage, err)
			}
		}
		c, err := client.BeginMaintenance(cmd.Context(), ask)
		if err != nil {
			return asUsageError(err)
		}
		text := fmt.Sprintf("%s is in maintenance mode on %s", c.Host, prose.Count(c.Confirmed, "node"))
		if len(c.Allow) > 0 {
			text += ", except for clients in " + strings.Join(c.Allow, ", ")
		}
		return reportMaintenance(cmd, output.value, c, text)
	})
}

// readPage returns the text of an HTML file as UTF-8.
func readPage(path string) (string, error) {
	const limit = 256 << 10 // four times the node's bound for a page, because of UTF-16 and CRLF
	data, err := files.ReadAny(path, limit)
	if _, isTooLarge := errors.AsType[*files.SizeError](err); isTooLarge {
		return "", fmt.Errorf("%s is too large: a page can have at most 64 KiB", path)
	}
	if err != nil {
		return "", err
	}
	if data, err = textfile.DecodeUTF8(data); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if len(data) == 0 {
		return "", fmt.Errorf("%s is empty", path)
	}
	return string(data), nil
}

func maintenanceOffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "off HOST",
		Short: "Turn maintenance mode off for a host, on all nodes",
		Long: `The command waits until all nodes serve HOST again. It exits with 1 if HOST is not in
maintenance mode, or if a node or an Envoy has not confirmed the change within a few seconds.`,
		Example: "  meshgw maintenance off shop.example.com",
		Args:    cobra.ExactArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		c, err := client.EndMaintenance(cmd.Context(), args[0])
		if err != nil {
			return asUsageError(err)
		}
		summary := fmt.Sprintf("the maintenance of %s has ended on %s", c.Host, prose.Count(c.Confirmed, "node"))
		return reportMaintenance(cmd, output.value, c, summary)
	})
}

// reportMaintenance prints the result of a change, and fails if a node has not confirmed the change.
func reportMaintenance(cmd *cobra.Command, format string, c api.MaintenanceChange, text string) error {
	for _, warning := range c.Warnings {
		printf(cmd.ErrOrStderr(), "warning: %s\n", warning)
	}
	err := show(cmd.OutOrStdout(), format, c, func(w io.Writer, _ api.MaintenanceChange) error {
		printf(w, "%s\n", text)
		return nil
	})
	if err == nil && len(c.Unconfirmed) > 0 {
		return unreachedError(c.Unconfirmed)
	}
	return err
}

func maintenanceListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the hosts in maintenance mode",
		Example: "  meshgw maintenance list\n  meshgw maintenance list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).Maintenance, printMaintenance)
}

func printMaintenance(w io.Writer, all []api.Maintenance) error {
	if len(all) == 0 {
		printf(w, "no host is in maintenance mode\n")
		return nil
	}
	t := newTable(w)
	printf(t, "HOST\tSINCE\tBY\tALLOWED\tREASON\n")
	for _, m := range all {
		since := m.Since.Local().Format(time.DateTime)
		printf(t, "%s\t%s\t%s\t%s\t%s\n",
			m.Host, since, orDash(m.By), orDash(strings.Join(m.Allow, ", ")), orDash(m.Reason))
	}
	return t.Flush()
}

func maintenanceLine() featureLine {
	return featureLine{name: "maintenance", print: printMaintenanceStatus}
}

// printMaintenanceStatus prints the line of the status about the hosts in maintenance mode, if there are any.
func printMaintenanceStatus(w io.Writer, s api.Status) {
	if hosts := s.MaintenanceHosts(); len(hosts) > 0 {
		printf(w, "maintenance\ton for %s\n", strings.Join(hosts, ", "))
	}
}
