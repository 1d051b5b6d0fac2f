package main

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func routesListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the routes with their hosts, paths and actions",
		Long: `list prints one line for each route, ordered by name. ADDRESSES has the networks that the
route allows and denies. SOURCE is the controller or team that owns the route.
'meshgw routes get' prints the complete definitions.`,
		Example: "  meshgw routes list\n  meshgw routes list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).ListRoutes, printRouteList)
}

func printRouteList(w io.Writer, routes []api.RouteSummary) error {
	if len(routes) == 0 {
		printf(w, "there are no routes\n")
		return nil
	}
	t := newTable(w)
	printf(t, "NAME\tHOSTS\tMATCH\tACTION\tADDRESSES\tAUTH\tLIMITS\tSOURCE\n")
	for _, r := range routes {
		if r.Team != "" {
			r.Source = "team " + r.Team
		}
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			r.Name, cmp.Or(firstFew(r.Hosts), "*"), cmp.Or(firstFew(r.Conditions), "all requests"), r.Action,
			addressesText(r), orDash(firstFew(r.Auth)), orDash(firstFew(r.Limits)), orDash(r.Source))
	}
	return t.Flush()
}

// addressesText describes the address lists of a route.
func addressesText(r api.RouteSummary) string {
	var lists []string
	if len(r.Allow) > 0 {
		lists = append(lists, "allow "+firstFew(r.Allow))
	}
	if len(r.Deny) > 0 {
		lists = append(lists, "deny "+firstFew(r.Deny))
	}
	return orDash(strings.Join(lists, "; "))
}

// firstFew joins the first three texts and counts the rest, so that one long list does not widen all rows.
func firstFew(texts []string) string {
	const most = 3
	if len(texts) <= most {
		return strings.Join(texts, ", ")
	}
	return strings.Join(texts[:most], ", ") + " and " + prose.Count(len(texts)-most, "other")
}

func routesDeleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a route from the whole mesh",
		Long: `delete removes one route as a new version of the route table. The upstreams and limits of
the route stay. Its requests then go to the next route that matches them, or get 404.
'meshgw routes undo' brings the route back.

If the route table has a trial block, the deletion begins as a canary rollout, unless you
add --now.`,
		Example: "  meshgw routes delete old-shop -m \"the shop has moved\"\n  meshgw routes delete old-shop --dry-run",
		Args:    cobra.ExactArgs(1),
	}
	c := addApplyFlags(cmd)
	c.addDiffFlag(cmd)
	cmd.Flags().BoolVar(&c.options.Now, "now", false,
		"delete the route for all clients at once, without a canary rollout")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		client, err := c.connect()
		if err != nil {
			return err
		}
		send := func(ctx context.Context, client *api.Client, o api.ApplyOptions, warn io.Writer) (api.Applied, error) {
			applied, err := client.DeleteRoute(ctx, args[0], o)
			for _, w := range applied.Warnings {
				printf(warn, "warning: %s\n", w.Detail)
			}
			return applied, err
		}
		return c.run(cmd, client, send)
	}
	return cmd
}
