package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/node/settings"
)

func reloadCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Reload a node's settings, certificates, keys, admin tokens and route file",
		Long: `reload has the same effect as SIGHUP, but waits for the result. If a file is invalid or cannot
be read, reload prints the error and exits with 1. The node keeps using the previous content,
except that unusable admin tokens, client CAs and revocation lists admit no one.
reload also lists the changed settings that need a restart. Open connections stay open.
If the node writes its access log to a file, it reopens that file.`,
		Example: "  meshgw reload\n  kubectl exec meshgw-0 -- meshgw reload",
		Args:    cli.NoArgs,
	}
	t := addClientFlags(cmd)
	settingsFile := cmd.Flags().String("config", "",
		"settings `FILE` of a node on this machine, from which its admin address is read")
	pid := cmd.Flags().Int("pid", 0,
		"process ID of the node; the process gets SIGHUP if its admin address cannot be reached")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *settingsFile != "" {
			t.admin = cmp.Or(t.admin, adminURL(*settingsFile))
		}
		client, err := t.client()
		if err != nil {
			return err
		}
		err = client.Reload(cmd.Context())
		if errors.Is(err, api.ErrUnreachable) && *pid > 0 {
			printf(cmd.ErrOrStderr(), "%v\nsent SIGHUP instead: the log of the node has the result\n", err)
			return syscall.Kill(*pid, syscall.SIGHUP)
		}
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "reloaded\n")
		return printWaiting(cmd, client)
	}
	return cmd
}

// printWaiting lists the settings that wait for a restart of the node.
func printWaiting(cmd *cobra.Command, client *api.Client) error {
	status, err := client.Status(cmd.Context())
	if err != nil {
		return fmt.Errorf("read the status: %w", err)
	}
	if len(status.RestartFor) > 0 {
		printf(cmd.OutOrStdout(), "these settings wait for a restart of the node: %s\n",
			strings.Join(status.RestartFor, ", "))
	}
	return nil
}

// adminURL returns where this machine reaches the admin API of a node with these settings. It is empty if
// they have a mistake, which the node then reports itself.
func adminURL(path string) string {
	cfg, err := settings.Load(nil, os.Environ(), path)
	if err != nil {
		return ""
	}
	scheme := "http://"
	if cfg.AdminTLS.Cert != "" {
		scheme = "https://"
	}
	host, port, err := net.SplitHostPort(cfg.Listen.Admin)
	isWildcard := host == "" || net.ParseIP(host).IsUnspecified()
	if err == nil && isWildcard {
		return scheme + net.JoinHostPort("127.0.0.1", port)
	}
	return scheme + cfg.Listen.Admin
}
