package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/cmd/internal/cli"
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
	var b strings.Builder
	b.WriteString("## Connection flags\n\nAll commands that connect to a node have these flags.\n")
	writeTable(&b, connectionFlags())
	b.WriteString("\n## Common flags\n\nThe section of a command says which of these flags the command has.\n")
	writeTable(&b, commonFlags())
	b.WriteString("\n## Commands that connect to a node\n")
	for _, cmd := range online {
		writeCommand(&b, cmd)
		writeFlags(&b, cmd)
	}
	b.WriteString("\n## Other commands\n")
	for _, cmd := range offline {
		writeCommand(&b, cmd)
		if cmd.Name() == "agent" {
			b.WriteString("\nIts flags are the [node settings](../settings.md).\n")
			continue
		}
		writeFlags(&b, cmd)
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

// commonFlags returns the flags that many commands have, other than those of the connection.
func commonFlags() []*pflag.Flag {
	var cmd cobra.Command
	addOutputFlag(&cmd, "text", "json")
	addWaitFlags(&cmd, new(string), new(time.Duration), "have the change")
	return []*pflag.Flag{cmd.Flag("output"), cmd.Flag("wait"), cmd.Flag("timeout")}
}

// writeFlags writes a table of the command's own flags, and names its common flags. A flag with other values or another
// default than the common flag of its name, such as -o with CSV, is in the table.
func writeFlags(b *strings.Builder, cmd *cobra.Command) {
	var own []*pflag.Flag
	var common []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		name, _ := cli.DescribeFlag(f)
		isSame := func(other *pflag.Flag) bool { return flagRow(other) == flagRow(f) }
		isAlike := func(other *pflag.Flag) bool {
			otherName, _ := cli.DescribeFlag(other)
			return otherName == name && other.DefValue == f.DefValue
		}
		switch {
		case f.Name == "help", slices.ContainsFunc(connectionFlags(), isSame):
		case !slices.ContainsFunc(commonFlags(), isAlike):
			own = append(own, f)
		case f.Shorthand != "":
			common = append(common, "`-"+f.Shorthand+"`")
		default:
			common = append(common, "`--"+f.Name+"`")
		}
	})
	if len(common) > 0 {
		fmt.Fprintf(b, "\n[Common flags](#common-flags): %s\n", strings.Join(common, ", "))
	}
	writeTable(b, own)
}

func writeTable(b *strings.Builder, flags []*pflag.Flag) {
	if len(flags) > 0 {
		b.WriteString("\n| Flag | Description |\n| --- | --- |\n")
	}
	for _, f := range flags {
		b.WriteString(flagRow(f))
	}
}

func flagRow(f *pflag.Flag) string {
	name, text := cli.DescribeFlag(f)
	return fmt.Sprintf("| `%s` | %s |\n", cell(name), cell(text))
}

func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
