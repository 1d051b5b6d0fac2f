package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

// flagGroup is a section in the help of agent. A name that ends with * selects all flags with that beginning.
type flagGroup struct {
	title string
	names []string
}

// agentFlagGroups returns the sections in order. A flag is in the first section that selects it.
func agentFlagGroups() []flagGroup {
	return []flagGroup{
		{"Common flags", []string{
			"routes", "upstream", "http", "https", "tls", "join", "keyring", "node", "region", "data-dir", "admin",
			"config", "check", "help",
		}},
		{"HTTPS and certificates", []string{"tls-*", "https-*", "http3", "watch-certificates", "acme-*"}},
		{"Behind a load balancer", []string{"trusted-proxies", "envoys", "forwarded-*", "proxy-*"}},
		{"Mesh and gossip", []string{
			"bind", "advertise", "initial-keyring", "profile", "zone", "weight", "mesh*", "rpc*",
			"join-only", "forget-failed-after", "reclaim-limits-after", "insecure",
		}},
		{"Admin API", []string{"admin-*", "allow-chaos"}},
		{"Files and sockets", []string{"files-root", "socket-dir", "ready-file"}},
		{"Capacity and shutdown", []string{"max-*", "idle-timeout", "cache-size", "shed-cpu", "drain*"}},
		{"Logs and traces", []string{"log-*", "access-log*", "requests*", "otlp", "trace-*"}},
		{"DNS server", []string{"dns*", "public-addresses"}},
		{"Other flags", []string{"*"}},
	}
}

// groupFlagsInHelp makes the help of cmd list its flags by subject.
func groupFlagsInHelp(cmd *cobra.Command) {
	cmd.Flags().SortFlags = false
	cli.GroupFlags(cmd, func(_ *cobra.Command, rest []*pflag.Flag) (sections []cli.FlagSection) {
		for _, group := range agentFlagGroups() {
			picked := group.pick(rest)
			rest = slices.DeleteFunc(rest, func(f *pflag.Flag) bool { return slices.Contains(picked, f) })
			sections = append(sections, cli.FlagSection{Title: group.title, Flags: picked})
		}
		return sections
	})
}

// pick returns the flags that the group selects, in the order of its names.
func (g flagGroup) pick(flags []*pflag.Flag) (picked []*pflag.Flag) {
	for _, name := range g.names {
		prefix, isPrefix := strings.CutSuffix(name, "*")
		for _, f := range flags {
			if f.Name == name || (isPrefix && strings.HasPrefix(f.Name, prefix)) {
				picked = append(picked, f)
			}
		}
	}
	return picked
}
