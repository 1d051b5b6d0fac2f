package cli

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A FlagSection is a part of the help that lists flags under a heading. The help leaves out an empty section.
type FlagSection struct {
	Title string
	Note  string // printed before the flags
	Flags []*pflag.Flag
}

// GroupFlags sets how the help of cmd and its subcommands divides their flags into sections. group gets the command
// whose help is shown, and the flags of that command that are not hidden.
func GroupFlags(cmd *cobra.Command, group func(cmd *cobra.Command, flags []*pflag.Flag) []FlagSection) {
	cmd.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		sections := append(
			group(cmd, visibleFlags(cmd.LocalFlags())),
			FlagSection{Title: "Global Flags", Flags: visibleFlags(cmd.InheritedFlags())},
		)
		_, _ = io.WriteString(cmd.OutOrStdout(), helpOf(cmd, sections, terminalWidth()))
	})
}

func oneSection(_ *cobra.Command, flags []*pflag.Flag) []FlagSection {
	return []FlagSection{{Title: "Flags", Flags: flags}}
}

func visibleFlags(set *pflag.FlagSet) (flags []*pflag.Flag) {
	set.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, f)
		}
	})
	return flags
}

// helpOf returns the help of a command. Cobra's own help wraps no lines, and prints [=true|false] after each switch.
func helpOf(cmd *cobra.Command, sections []FlagSection, width int) string {
	p := &page{width: width}
	p.prose(cmp.Or(cmd.Long, cmd.Short))
	p.line("\nUsage:")
	p.fill("  ", "    ", "", strings.Fields(cmd.UseLine()))
	if cmd.HasAvailableSubCommands() {
		p.line("  " + cmd.CommandPath() + " [command]")
	}
	if cmd.HasExample() {
		p.line("\nExamples:")
		for line := range strings.SplitSeq(cmd.Example, "\n") {
			p.command(line)
		}
	}
	p.subcommands(cmd)
	for _, section := range sections {
		p.flags(section)
	}
	if cmd.HasAvailableSubCommands() {
		p.line("")
		p.prose(`Use "` + cmd.CommandPath() + ` [command] --help" for more information about a command.`)
	}
	return p.String()
}

func (p *page) subcommands(cmd *cobra.Command) {
	rest := &cobra.Group{Title: "Available Commands:"}
	if len(cmd.Groups()) > 0 {
		rest.Title = "Additional Commands:"
	}
	for _, group := range append(slices.Clone(cmd.Groups()), rest) {
		var rows []row
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && (sub.IsAvailableCommand() || sub.Name() == "help") {
				padding := strings.Repeat(" ", max(0, sub.NamePadding()-len(sub.Name()))) // aligns all groups
				rows = append(rows, row{"  " + sub.Name() + padding, sub.Short})
			}
		}
		if len(rows) > 0 {
			p.line("\n" + group.Title)
			p.table(rows)
		}
	}
}

func (p *page) flags(section FlagSection) {
	if section.Note == "" && len(section.Flags) == 0 {
		return
	}
	p.line("\n" + section.Title + ":")
	if section.Note != "" {
		p.fill("  ", "  ", "", strings.Fields(section.Note))
	}
	var rows []row
	for _, f := range section.Flags {
		name, text := DescribeFlag(f)
		if f.Shorthand == "" {
			name = "    " + name
		}
		rows = append(rows, row{"  " + name, text})
	}
	p.table(rows)
}

// DescribeFlag returns the names of a flag with the placeholder of its value, and its description with the default.
func DescribeFlag(f *pflag.Flag) (name, text string) {
	value, text := pflag.UnquoteUsage(f)
	name = "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	switch {
	case value == "":
	case f.NoOptDefVal != "":
		name += "[=" + value + "]"
	default:
		name += " " + value
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		text += " (default " + f.DefValue + ")"
	}
	return name, text
}
