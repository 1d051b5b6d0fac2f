package main

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/test/helptext"
)

func TestEveryHelpFitsTheTerminal(t *testing.T) {
	root := rootCommand()
	root.InitDefaultCompletionCmd()
	helptext.Check(t, root, func(args []string) string {
		var out strings.Builder
		if err := cli.Execute(t.Context(), rootCommand(), args, &out, &out); err != nil {
			t.Errorf("%v: %v", args, err)
		}
		return out.String()
	})
}
