package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// addAliases makes remove and delete the same verb, and the singular and the plural of a group the same group, in all
// commands below parent. The help and the manual show only one form.
func addAliases(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		alias := otherForm(cmd)
		isTaken := slices.ContainsFunc(parent.Commands(), func(c *cobra.Command) bool {
			return c.Name() == alias || c.HasAlias(alias)
		})
		if alias != "" && !isTaken {
			cmd.Aliases = append(cmd.Aliases, alias)
		}
		addAliases(cmd)
	}
}

// otherForm returns the second name of a command, or "".
func otherForm(cmd *cobra.Command) string {
	switch name := cmd.Name(); {
	case name == "remove":
		return "delete"
	case name == "delete":
		return "remove"
	case !cmd.HasSubCommands():
		return ""
	case strings.HasSuffix(name, "s"):
		return strings.TrimSuffix(name, "s")
	default:
		return name + "s"
	}
}
