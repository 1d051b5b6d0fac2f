package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// unknownCommand returns the error for a subcommand that cmd does not have, with the one that was probably meant.
func unknownCommand(cmd *cobra.Command, name string) error {
	hint := similarCommand(cmd, name)
	if meant := meantCommands(cmd, strings.ToLower(name)); len(meant) > 0 {
		hint = `, did you mean "` + strings.Join(meant, `" or "`) + `"?`
	}
	return fmt.Errorf("unknown command %q for %q%s", name, cmd.CommandPath(), hint)
}

// synonyms returns the verbs that users take for each other, with the most likely command first.
func synonyms() [][]string {
	return [][]string{
		{"create", "add", "put", "new", "set"},
		{"put", "update", "edit", "change"},
		{"remove", "delete", "revoke", "rm", "del", "destroy"},
		{"list", "ls"},
		{"show", "inspect", "get", "describe", "view", "info"},
		{"check", "validate", "lint", "test"},
	}
}

// meantCommands returns the commands that name may mean, although it is no misspelling of them. In this order, these
// are a command that has it in SuggestFor, the commands of this name in the groups below cmd, and a synonym.
func meantCommands(cmd *cobra.Command, name string) []string {
	named := func(parent *cobra.Command, name string) bool {
		return slices.ContainsFunc(parent.Commands(), func(c *cobra.Command) bool { return c.Name() == name })
	}
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, name) {
			return []string{sub.Name()}
		}
	}
	if meant := suggestedFor(cmd, cmd.CommandPath()+" "+name); meant != nil {
		return []string{meant.CommandPath()}
	}
	var below []string
	for _, group := range cmd.Commands() {
		if named(group, name) {
			below = append(below, group.CommandPath()+" "+name)
		}
	}
	if len(below) > 0 {
		return below
	}
	for _, verbs := range synonyms() {
		i := slices.IndexFunc(verbs, func(verb string) bool { return named(cmd, verb) })
		if i >= 0 && slices.Contains(verbs, name) {
			return []string{verbs[i]}
		}
	}
	return nil
}

// suggestedFor returns the command below cmd that has a whole command line in SuggestFor, or nil.
func suggestedFor(cmd *cobra.Command, line string) *cobra.Command {
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, line) {
			return sub
		}
		if meant := suggestedFor(sub, line); meant != nil {
			return meant
		}
	}
	return nil
}

// similarCommand returns the end of an error that suggests the subcommand that name misspells or abbreviates, or "".
// Cobra's suggestions allow two edits even in a short name, so that "run" would suggest "ban".
func similarCommand(cmd *cobra.Command, name string) string {
	names := map[string]struct{}{}
	abbreviated := ""
	for _, sub := range cmd.Commands() {
		if sub.Hidden {
			continue
		}
		names[sub.Name()] = struct{}{}
		if abbreviated == "" && name != "" && strings.HasPrefix(sub.Name(), name) {
			abbreviated = fmt.Sprintf(", did you mean %q?", sub.Name())
		}
	}
	return cmp.Or(textfile.DidYouMean(name, names), abbreviated)
}

// unknownFlag adds the flag that was probably meant to an error about one that cmd does not have.
// Users of serf write one dash before long names.
func unknownFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	flags := map[string]struct{}{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) { flags["--"+f.Name] = struct{}{} })
	name := "--" + unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); len(letters) > 1 {
		name = "--" + letters
		if cmd.Flags().Lookup(letters) != nil {
			return fmt.Errorf("unknown flag -%s, did you mean %q?", letters, name)
		}
	}
	return fmt.Errorf("%w%s", err, textfile.DidYouMean(name, flags))
}
