// Command meshgw-xds tells gRPC clients where the endpoints of a mesh are, by xDS. It runs beside a node and asks its admin API. No
// call passes it.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/rs/zerolog"
)

// version is set when the program is linked.
var version = "dev"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process immediately
	code := run(ctx, os.Args[1:], os.Stderr)
	stop()
	os.Exit(code)
}

// run runs the program until ctx ends, and returns the exit code: 2 if an option is wrong.
func run(ctx context.Context, args []string, stderr io.Writer) int {
	s, err := parse(args, os.Stdout)
	switch {
	case errors.Is(err, errHelp):
		return 0
	case err == nil:
		zerolog.TimestampFieldName, zerolog.MessageFieldName = "time", "msg" // as in the log of nodes
		err = s.run(ctx, zerolog.New(stderr).With().Timestamp().Logger())
	}
	if err == nil {
		return 0
	}
	_, _ = fmt.Fprintln(stderr, "meshgw-xds:", err)
	if errors.Is(err, errUsage) {
		return 2
	}
	return 1
}
