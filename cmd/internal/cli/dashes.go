package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// NormalizeDashes rewrites the spellings of Go's flag package, such as -listen and --f, to
// --listen and -f. Three of the programs used that package in version 0.3.0, and their command
// lines must keep working. Values of flags and unknown flags stay as they are.
func NormalizeDashes(root *cobra.Command, args []string) []string {
	flags := flagsByName(root)
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		rest, isFlag := strings.CutPrefix(args[i], "-")
		rest = strings.TrimPrefix(rest, "-")
		name, _, hasValue := strings.Cut(rest, "=")
		flag := flags[name]
		if !isFlag || flag == nil {
			continue
		}
		args[i] = "--" + rest
		if name == flag.Shorthand {
			args[i] = "-" + rest
		}
		if takesValue := flag.NoOptDefVal == ""; takesValue && !hasValue {
			i++
		}
	}
	return args
}

// flagsByName returns the flags of root and all its subcommands, by long and by short name.
func flagsByName(root *cobra.Command) map[string]*pflag.Flag {
	root.InitDefaultHelpFlag()
	root.InitDefaultVersionFlag()
	flags := map[string]*pflag.Flag{}
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			flags[f.Name] = f
			if f.Shorthand != "" {
				flags[f.Shorthand] = f
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
	return flags
}
