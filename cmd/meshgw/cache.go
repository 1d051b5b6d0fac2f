package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func cacheCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "cache",
		Short:   "Remove responses from the cache of all nodes",
		Example: "  meshgw cache purge catalog --prefix /products --wait all",
	}, cachePurgeCommand())
}

func cachePurgeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "purge ROUTE",
		Short: "Remove a route's responses from the cache of all nodes",
		Long: `The purge removes the responses that match any --url, --prefix or --tag. Without these flags, it
removes all responses of ROUTE. A node that is unreachable applies the purge when it reconnects.

With --wait all, the command returns when no node serves the old responses any more. It exits with 1
and names the late nodes if that takes longer than --timeout. The purge stays in effect.`,
		Example: `  meshgw cache purge catalog
  meshgw cache purge catalog --url '/products?page=2'
  meshgw cache purge catalog --prefix /products --wait all
  meshgw cache purge catalog --tag product-42`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.PurgeRequest
	cmd.Flags().StringArrayVar(&ask.URLs, "url", nil,
		"purge this `URL`, or this path with its exact query on all hosts; can be repeated")
	cmd.Flags().StringArrayVar(&ask.Prefixes, "prefix", nil,
		"purge the paths or URLs that begin with `PREFIX`; can be repeated")
	cmd.Flags().StringArrayVar(&ask.Tags, "tag", nil,
		"purge the responses that have `TAG` in Cache-Tag or Surrogate-Key; can be repeated")
	cmd.Flags().StringVar(&ask.Wait, "wait", "", "wait until `all` nodes have applied the purge")
	timeout := cmd.Flags().Duration("timeout", 0, timeoutUsage)
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		ask.Route = args[0]
		if cmd.Flags().Changed("timeout") {
			ask.Timeout = timeout.String()
		}
		result, err := client.PurgeCache(cmd.Context(), ask)
		if err != nil {
			return asUsageError(err)
		}
		for _, warning := range result.Warnings {
			printf(cmd.ErrOrStderr(), "warning: %s\n", warning)
		}
		err = show(cmd.OutOrStdout(), output.value, result, func(w io.Writer, p api.Purge) error {
			if ask.Wait == "" {
				printf(w, "purged the cache of %s; other nodes apply the purge as soon as it reaches them\n", p.Route)
			} else {
				printf(w, "purged the cache of %s on %s\n", p.Route, prose.Count(p.Confirmed, "node"))
			}
			return nil
		})
		if err == nil && len(result.Unconfirmed) > 0 {
			return fmt.Errorf(
				"the purge is saved, but not confirmed by %s. An unreachable node applies it when it reconnects",
				strings.Join(result.Unconfirmed, ", "),
			)
		}
		return err
	})
}

func cacheLine() featureLine { return featureLine{name: "cache", print: printCache} }

// printCache prints the line of the status about this node's cache, if a route has a cache.
func printCache(w io.Writer, s api.Status) {
	const mib = 1 << 20
	if c, used := s.Cache(); used {
		entries := prose.Count(int(c.Entries), "response")
		printf(w, "cache\thits %d, revalidated %d, misses %d; %s in %.1f of %.1f MiB\n",
			c.Hits, c.Revalidated, c.Misses, entries, float64(c.Bytes)/mib, float64(c.Capacity)/mib)
	}
}
