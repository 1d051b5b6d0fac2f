package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/text/values"
)

// acceptDays lets the duration flags of a command and its subcommands take days, as in 7d or 1d12h. These are the flags
// of pflag's type for durations, and the string flags whose help names the value `DURATION`.
func acceptDays(command *cobra.Command) {
	wrap := func(flag *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(flag)
		isText := flag.Value.Type() == "string" && placeholder == "DURATION"
		if flag.Value.Type() != "duration" && !isText {
			return
		}
		flag.Value = daysValue{flag.Value}
		if flag.DefValue == "0s" {
			flag.DefValue = "0" // pflag leaves 0s out of the help only for its own type
		}
	}
	command.Flags().VisitAll(wrap)
	command.PersistentFlags().VisitAll(wrap)
	for _, sub := range command.Commands() {
		acceptDays(sub)
	}
}

// daysValue converts days to hours, which nodes of every release understand.
type daysValue struct{ pflag.Value }

// Set implements pflag.Value.
func (v daysValue) Set(text string) error {
	if !strings.Contains(text, "d") {
		return v.Value.Set(text)
	}
	d, err := values.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}
