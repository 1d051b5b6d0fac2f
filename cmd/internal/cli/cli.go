// Package cli provides the command-line behaviour that all five programs share: the help, the version and
// completion commands, aliases, the errors for unknown commands and flags, signal handling and exit codes.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/internal/text/printable"
)

// The exit codes of all programs.
const (
	ExitOK     = 0
	ExitFailed = 1 // the command or check failed, or the program could not start
	ExitUsage  = 2 // the command line or the settings are invalid, so trying again does not help
)

// ExitCodesHelp explains the exit codes at the end of a program's help.
const ExitCodesHelp = "Exit codes: 0 success; 1 the command failed; 2 wrong usage or invalid settings."

// ErrUsage marks an invalid command line or setting.
var ErrUsage = errors.New("wrong usage")

// Usage marks err as an invalid command line or setting, without changing its text.
func Usage(err error) error { return &usageError{error: err} }

type usageError struct {
	error
	command *cobra.Command // set if the command line could not even be parsed
}

func (e *usageError) Unwrap() []error { return []error{e.error, ErrUsage} }

// Main calls run with a context that ends on SIGINT or SIGTERM, and exits with the code that
// run returns. A second signal ends the process immediately.
func Main(run func(ctx context.Context, args []string, stdout, stderr io.Writer) int) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// Program completes the root command of a program, after its own subcommands were added. The
// version command also prints the given protocols.
func Program(root *cobra.Command, protocols ...Protocol) *cobra.Command {
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.Args = noUnknownCommand
	root.SetFlagErrorFunc(unknownFlag)
	addVersion(root, protocols)
	addHelp(root)
	addAliases(root)
	GroupFlags(root, oneSection)
	return root
}

// Execute runs the command that args name. If args can't be parsed, the error matches ErrUsage.
func Execute(ctx context.Context, root *cobra.Command, args []string, stdout, stderr io.Writer) error {
	parsed := false
	root.PersistentPreRun = func(*cobra.Command, []string) { parsed = true }
	root.SetArgs(append([]string{}, args...)) // cobra would replace nil by os.Args
	root.SetOut(stdout)
	root.SetErr(stderr)
	// Completion is added only now, because cobra keeps the writer that is set at this moment.
	addCompletion(root)
	acceptDays(root)
	command, err := root.ExecuteContextC(ctx)
	if err != nil && !parsed {
		return &usageError{error: err, command: command}
	}
	return err
}

// Report prints the error of a program, if there is one, and returns the exit code.
func Report(stderr io.Writer, program string, err error) int {
	if err == nil {
		return ExitOK
	}
	_, _ = fmt.Fprintf(stderr, "%s: %s\n", program, printable.Lines(err.Error()))
	PrintUsageHint(stderr, err)
	if errors.Is(err, ErrUsage) {
		return ExitUsage
	}
	return ExitFailed
}

// PrintUsageHint points to the help of a command, if err says that its command line could not
// be parsed.
func PrintUsageHint(stderr io.Writer, err error) {
	usage, ok := errors.AsType[*usageError](err)
	if !ok || usage.command == nil {
		return
	}
	if !usage.command.HasSubCommands() {
		_, _ = fmt.Fprintf(stderr, "Usage: %s\n", usage.command.UseLine())
	}
	_, _ = fmt.Fprintf(stderr, "Run '%s --help' for usage.\n", usage.command.CommandPath())
}
