package main

import (
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
)

// usageError is a mistake in the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// wrongFlag marks an error about what a flag says as a mistake, unless a file is missing, which may come yet.
func wrongFlag(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return usageError{err}
}

// newFlags returns a set whose help begins with usage.
func newFlags(usage string) *flag.FlagSet {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // a mistake would be lost before the whole help
	flags.Usage = func() { _, _ = io.WriteString(flags.Output(), usage+"\n") }
	return flags
}

// parse takes flags before, between and after other words, which it returns.
func parse(flags *flag.FlagSet, args []string) (words []string, err error) {
	for {
		err := flags.Parse(args)
		if errors.Is(err, flag.ErrHelp) {
			flags.SetOutput(os.Stdout)
			flags.Usage()
			flags.PrintDefaults()
			return nil, err
		}
		if err != nil {
			return nil, usageError{err}
		}
		if flags.NArg() == 0 {
			return words, nil
		}
		words, args = append(words, flags.Arg(0)), flags.Args()[1:]
	}
}
