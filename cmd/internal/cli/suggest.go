package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// unknownCommand returns the error for a subcommand that cmd does not have, with the one that was
// probably meant: one with a similar name, or one of this name in another group.
func unknownCommand(cmd *cobra.Command, name string) error {
	cmd.SuggestionsMinimumDistance = 2
	meant := ""
	if near := cmd.SuggestionsFor(name); len(near) > 0 {
		meant = near[0]
	}
	for _, group := range cmd.Root().Commands() {
		for _, sub := range group.Commands() {
			if sub.Name() == name && meant == "" {
				meant = sub.CommandPath()
			}
		}
	}
	if meant == "" {
		return fmt.Errorf("unknown command %q for %q", name, cmd.CommandPath())
	}
	return fmt.Errorf("unknown command %q for %q, did you mean %q?", name, cmd.CommandPath(), meant)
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
