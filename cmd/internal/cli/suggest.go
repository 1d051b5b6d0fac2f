package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// unknownCommand returns the error for a subcommand that cmd does not have, with the one that was probably meant.
func unknownCommand(cmd *cobra.Command, name string) error {
	if meant := meantCommand(cmd, name); meant != "" {
		return fmt.Errorf("unknown command %q for %q, did you mean %q?", name, cmd.CommandPath(), meant)
	}
	return fmt.Errorf("unknown command %q for %q", name, cmd.CommandPath())
}

// meantCommand returns a command of this name in a group below cmd, or else a subcommand with a similar name, or "".
func meantCommand(cmd *cobra.Command, name string) string {
	for _, group := range cmd.Commands() {
		for _, sub := range group.Commands() {
			if sub.Name() == name {
				return sub.CommandPath()
			}
		}
	}
	cmd.SuggestionsMinimumDistance = 2
	if near := cmd.SuggestionsFor(name); len(near) > 0 {
		return near[0]
	}
	return ""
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
