package main

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

// completionTimeout keeps the shell responsive if the node does not answer.
const completionTimeout = 2 * time.Second

// nameSource fetches the candidates for an argument or a flag from a node.
type nameSource func(ctx context.Context, client *api.Client) ([]string, error)

// addNameCompletion makes the shell complete the names of the mesh's objects. A key of the table is a command, which
// stands for its first argument, or a command with a flag.
func addNameCompletion(root *cobra.Command) {
	for place, source := range map[string]nameSource{
		"drain":                       nodeNames,
		"undrain":                     nodeNames,
		"remove":                      nodeNames,
		"status --upstream":           upstreamNames,
		"members --region":            regionNames,
		"endpoint drain":              endpointURLs,
		"endpoint undrain":            endpointURLs,
		"region drain":                regionNames,
		"region undrain":              regionNames,
		"region drain --upstream":     upstreamNames,
		"region undrain --upstream":   upstreamNames,
		"endpoint drain --upstream":   upstreamNames,
		"endpoint undrain --upstream": upstreamNames,
		"routes delete":               routeNames,
		"cache purge":                 routeNames,
		"limits show":                 limitNames,
		"limits reset":                limitNames,
		"maintenance on":              routeHosts,
		"maintenance off":             maintenanceHosts,
	} {
		path, flag, isFlag := strings.Cut(place, " --")
		cmd, rest, err := root.Find(strings.Fields(path))
		if err == nil && isFlag {
			err = cmd.RegisterFlagCompletionFunc(flag, source.complete)
		}
		if err != nil || len(rest) > 0 {
			panic("there is nothing to complete at " + place) // the table is wrong, so every test fails
		}
		if !isFlag {
			cmd.ValidArgsFunction = source.completeFirstArgument
		}
	}
}

func (source nameSource) completeFirstArgument(
	cmd *cobra.Command,
	args []string,
	prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return source.complete(cmd, args, prefix)
}

// complete asks the node that the command's flags name. It offers nothing if that fails, because an error message
// would garble the command line.
func (source nameSource) complete(
	cmd *cobra.Command,
	_ []string,
	prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	flag := func(name string) string { return cmd.Flag(name).Value.String() }
	flags := &clientFlags{
		command: cmd,
		admin:   flag("admin"),
		token:   flag("token"),
		ca:      flag("ca"),
		cert:    flag("cert"),
		key:     flag("key"),
	}
	client, err := flags.client()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmp.Or(cmd.Context(), context.Background()), completionTimeout)
	defer cancel()
	names, _ := source(ctx, client)
	names = slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, prefix) || !isPlainWord(name)
	})
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

// isPlainWord reports whether a name is safe to hand to a completion script, which may expand it. Other people choose
// these names.
func isPlainWord(name string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-+:/*[]"
	return name != "" && strings.Trim(name, plain) == ""
}

// mapNames returns the name of each item.
func mapNames[T any](items []T, name func(T) string) (names []string) {
	for _, item := range items {
		names = append(names, name(item))
	}
	return names
}

func nodeNames(ctx context.Context, client *api.Client) ([]string, error) {
	s, err := client.Status(ctx)
	members := slices.DeleteFunc(s.Members, func(m api.Member) bool { return m.Status == api.MemberLeft })
	return mapNames(members, func(m api.Member) string { return m.Name }), err
}

func regionNames(ctx context.Context, client *api.Client) ([]string, error) {
	s, err := client.Status(ctx)
	return mapNames(s.Members, func(m api.Member) string { return m.Region }), err
}

func upstreamNames(ctx context.Context, client *api.Client) ([]string, error) {
	s, err := client.Status(ctx)
	return mapNames(s.Upstreams, func(u api.Upstream) string { return u.Name }), err
}

func endpointURLs(ctx context.Context, client *api.Client) (urls []string, err error) {
	s, err := client.Status(ctx)
	for _, u := range s.Upstreams {
		urls = append(urls, mapNames(u.Endpoints, func(e api.Endpoint) string { return e.URL })...)
	}
	return urls, err
}

func limitNames(ctx context.Context, client *api.Client) ([]string, error) {
	s, err := client.Status(ctx)
	return mapNames(s.Limits, func(l api.Limit) string { return l.Name }), err
}

func routeNames(ctx context.Context, client *api.Client) ([]string, error) {
	routes, err := client.ListRoutes(ctx)
	return mapNames(routes, func(r api.RouteSummary) string { return r.Name }), err
}

func routeHosts(ctx context.Context, client *api.Client) (hosts []string, err error) {
	routes, err := client.ListRoutes(ctx)
	for _, r := range routes {
		hosts = append(hosts, r.Hosts...)
	}
	return hosts, err
}

func maintenanceHosts(ctx context.Context, client *api.Client) ([]string, error) {
	s, err := client.Status(ctx)
	return s.MaintenanceHosts(), err
}
