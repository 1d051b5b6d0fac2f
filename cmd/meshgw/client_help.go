package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

// connectionFlags returns the flags that addClientFlags adds.
func connectionFlags() (flags []*pflag.Flag) {
	var cmd cobra.Command
	addClientFlags(&cmd)
	cmd.Flags().SortFlags = false
	cmd.Flags().VisitAll(func(f *pflag.Flag) { flags = append(flags, f) })
	return flags
}

// connectionFlagsApart describes the connection flags only in the help of the root command. The help of each command
// that has them lists only their names.
func connectionFlagsApart(cmd *cobra.Command, flags []*pflag.Flag) []cli.FlagSection {
	connection := cli.FlagSection{Title: "Connection flags"}
	var names []string
	for _, shared := range connectionFlags() {
		isShared := func(f *pflag.Flag) bool { return f.Name == shared.Name && f.Usage == shared.Usage }
		if i := slices.IndexFunc(flags, isShared); i >= 0 {
			flags = slices.Delete(flags, i, i+1)
			names = append(names, "--"+shared.Name)
		}
	}
	switch {
	case !cmd.HasParent():
		connection.Note = "Give these after any command that connects to a node."
		connection.Flags = connectionFlags()
	case len(names) > 0:
		connection.Note = strings.Join(names, ", ") + " (see 'meshgw --help')"
	}
	return []cli.FlagSection{{Title: "Flags", Flags: flags}, connection}
}
