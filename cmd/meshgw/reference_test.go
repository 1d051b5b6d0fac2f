package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/testing/docpage"
)

var update = flag.Bool("update", false, "rewrite the parts of the docs that are made from the code")

const reference = "../../docs/reference/commands.md"

func TestTheReferenceHasEveryCommandWithItsFlags(t *testing.T) {
	if err := docpage.Check(reference, "commands", commandTables(), *update); err != nil {
		t.Error(err)
	}
}

// commandTables lists all commands with their flags: first those that connect to a node,
// whose common flags have a table of their own.
func commandTables() string {
	var online, offline []*cobra.Command
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if cmd.Hidden || cmd.Name() == "help" || cmd.Name() == "completion" {
			return
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
		switch {
		case cmd.HasSubCommands():
		case cmd.Flags().Lookup("admin") != nil && cmd.Name() != "agent":
			online = append(online, cmd)
		default:
			offline = append(offline, cmd)
		}
	}
	visit(rootCommand())
	var common cobra.Command
	addClientFlags(&common)
	var b strings.Builder
	b.WriteString("Commands that connect to a node:\n\n| Command | Flag | Description |\n| --- | --- | --- |\n")
	for _, cmd := range online {
		writeCommand(&b, cmd, common.Flags())
	}
	b.WriteString("\nAll of them have these flags for the connection:\n\n| flag | |\n| --- | --- |\n")
	common.Flags().VisitAll(func(f *pflag.Flag) {
		name, usage := flagText(f)
		fmt.Fprintf(&b, "| %s | %s |\n", name, usage)
	})
	b.WriteString("\nOther commands:\n\n| Command | Flag | Description |\n| --- | --- | --- |\n")
	for _, cmd := range offline {
		writeCommand(&b, cmd, common.Flags())
	}
	b.WriteString("| `meshgw completion SHELL` | | Print a script that completes commands in bash, zsh, fish or powershell |\n")
	return b.String()
}

func writeCommand(b *strings.Builder, cmd *cobra.Command, common *pflag.FlagSet) {
	name := cmd.CommandPath()
	if _, args, ok := strings.Cut(cmd.Use, " "); ok {
		name += " " + args
	}
	fmt.Fprintf(b, "| `%s` | | %s |\n", cell(name), cell(cmd.Short))
	if cmd.Name() == "agent" {
		b.WriteString("| | | all [settings](../settings.md) have a flag |\n")
		return
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if (f.Name != "help" && common.Lookup(f.Name) == nil) || (common.Lookup("admin") != nil && cmd.Flags().Lookup("admin") == nil && f.Name != "help") {
			name, usage := flagText(f)
			fmt.Fprintf(b, "| | %s | %s |\n", name, usage)
		}
	})
}

// flagText returns a flag with its value, and its help with the default.
func flagText(f *pflag.Flag) (name, usage string) {
	value, usage := pflag.UnquoteUsage(f)
	name = "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if value != "" {
		name += " " + value
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return "`" + cell(name) + "`", cell(usage)
}

func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
