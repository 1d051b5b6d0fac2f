package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Group makes cmd a command that only has subcommands. Called alone, it prints its help.
// An unknown subcommand is an error, where cobra would ignore it.
func Group(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	cmd.Args = noUnknownCommand
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(subcommands...)
	return cmd
}

// NoArgs rejects arguments. The message of cobra.NoArgs would call them an unknown command.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%s takes no arguments, got %q", cmd.CommandPath(), args[0])
	}
	return nil
}

func noUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return unknownCommand(cmd, args[0])
	}
	return nil
}

// addCompletion adds cobra's completion command, with examples.
func addCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	completion := Group(subcommand(root, "completion"))
	completion.Example = "  source <(" + root.Name() + " completion bash)"
	for _, shell := range completion.Commands() {
		shell.Example = "  " + shell.CommandPath()
	}
}

// addHelp adds cobra's help command, and makes an unknown topic an error.
func addHelp(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help := subcommand(root, "help")
	help.Example = "  " + root.Name() + " help version"
	help.Args = func(_ *cobra.Command, args []string) error {
		topic, rest, err := root.Find(args)
		if err != nil {
			return err
		}
		return noUnknownCommand(topic, rest)
	}
}

// subcommand returns a command that cobra has just added to root.
func subcommand(root *cobra.Command, name string) *cobra.Command {
	for _, cmd := range root.Commands() {
		if cmd.Name() == name {
			return cmd
		}
	}
	panic("cobra added no command " + name)
}
