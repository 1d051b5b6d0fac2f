package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

var update = flag.Bool("update", false, "rewrite the parts of the docs that are made from the code")

const reference = "docs/reference/commands.md"

func TestTheReferenceHasEveryCommandWithItsFlags(t *testing.T) {
	if err := docpage.Check(repo.Path(t, reference), "commands", commandSections(), *update); err != nil {
		t.Error(err)
	}
}

// commandSections describes all commands with their flags. The commands that connect to a node come first,
// and their common flags have a section of their own.
func commandSections() string {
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
	b.WriteString("## Connection flags\n\nAll commands that connect to a node have these flags.\n")
	writeFlags(&b, common.Flags(), nil)
	b.WriteString("\n## Commands that connect to a node\n")
	for _, cmd := range online {
		writeCommand(&b, cmd)
		writeFlags(&b, cmd.LocalFlags(), common.Flags())
	}
	b.WriteString("\n## Other commands\n")
	for _, cmd := range offline {
		writeCommand(&b, cmd)
		if cmd.Name() == "agent" {
			b.WriteString("\nIts flags are the [node settings](../settings.md).\n")
			continue
		}
		writeFlags(&b, cmd.LocalFlags(), nil)
	}
	b.WriteString("\n### `meshgw completion`\n\n")
	b.WriteString("`meshgw completion SHELL`\n\nPrint a script that completes commands in bash, zsh, fish or powershell.\n")
	return b.String()
}

// writeCommand begins the section of a command. The heading leaves out the arguments,
// so that links to it survive a new argument.
func writeCommand(b *strings.Builder, cmd *cobra.Command) {
	fmt.Fprintf(b, "\n### `%s`\n\n", cmd.CommandPath())
	if _, args, ok := strings.Cut(cmd.Use, " "); ok {
		fmt.Fprintf(b, "`%s %s`\n\n", cmd.CommandPath(), args)
	}
	fmt.Fprintf(b, "%s.\n", cmd.Short)
}

// writeFlags writes a table of the flags, if there are any. It leaves out the flags in except, which may be nil.
func writeFlags(b *strings.Builder, flags, except *pflag.FlagSet) {
	var rows strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name == "help" || (except != nil && except.Lookup(f.Name) != nil) {
			return
		}
		name, usage := flagText(f)
		fmt.Fprintf(&rows, "| %s | %s |\n", name, usage)
	})
	if rows.Len() > 0 {
		b.WriteString("\n| Flag | Description |\n| --- | --- |\n" + rows.String())
	}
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
