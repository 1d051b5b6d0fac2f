//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

func main() {
	rig.ServeEndpoint()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, words []string, out io.Writer) int {
	flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
	flags.SetOutput(out)
	dir := flags.String("dir", "scripts/chaos/scenarios", "where the scenarios are")
	list := flags.Bool("list", false, "name the scenarios")
	length := flags.Duration("soak", 0, "instead of scenarios: random faults for about so long")
	seed := flags.Uint64(
		"seed",
		rand.Uint64N(1_000_000),
		"of the faults of a soak, and of the step choose; random by default",
	)
	slack := flags.Int("slack", 1, "factor for the time limits and the bounds of latency, for slow or busy machines")
	short := flags.Bool("short", false, "leave out the deeds that take long")
	keep := flags.Bool("keep", false, "keep logs and data of scenarios that pass too")
	flags.Usage = func() { usage(out, flags) }
	if err := flags.Parse(words); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return 0
		}
		return 2
	}
	scripts, err := readScripts(*dir, flags.Args())
	if err != nil {
		say(out, "%v\n", err)
		return 2
	}
	if *list {
		for _, s := range scripts {
			say(out, "%-20s %s\n", s.name, s.about)
		}
		return 0
	}
	if *length > 0 {
		scripts = []*script{soak(*length, *seed)}
	}
	for _, s := range scripts {
		s.slack = *slack
		s.seed = *seed
		if *short {
			s.shorten()
		}
	}
	if err := checkTools(); err != nil {
		say(out, "chaos: %v\n", err)
		return 2
	}
	return playAll(ctx, out, scripts, *keep)
}

// checkTools returns an error if the machine lacks something that scenarios need.
func checkTools() error {
	if os.Geteuid() != 0 {
		return errors.New("needs root, for network namespaces")
	}
	for program, pkg := range map[string]string{"ip": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("needs %s; scripts/ci/install-tools.sh installs it", pkg)
		}
	}
	return nil
}

func playAll(ctx context.Context, out io.Writer, scripts []*script, keep bool) int {
	dir, err := os.MkdirTemp("", "meshgw-chaos-build-")
	if err != nil {
		say(out, "%v\n", err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	programs := &builds{folder: dir, paths: map[string]string{}}
	failed := 0
	for _, s := range scripts {
		say(out, "=== %s: %s\n", s.name, s.about)
		began := time.Now()
		err := play(ctx, out, s, programs, keep)
		took := time.Since(began).Seconds()
		if err != nil {
			say(out, "--- FAIL %s (%.1fs, seed %d): %v\n\n", s.name, took, s.seed, err)
			failed++
		} else {
			say(out, "--- PASS %s (%.1fs, seed %d)\n\n", s.name, took, s.seed)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if failed > 0 {
		say(out, "%d of %d scenarios failed\n", failed, len(scripts))
		return 1
	}
	return 0
}

func usage(out io.Writer, flags *flag.FlagSet) {
	say(out, "scripts/chaos/run [flags] [SCENARIO...]: all of them, where none is named\n\n")
	flags.PrintDefaults()
	say(out, "\nThe steps of a scenario:\n\n")
	listVerbs(out, verbs())
	say(out, "\nWhat within, always and require take; \"not\" before it turns it round:\n\n")
	listVerbs(out, conditions())
}

func listVerbs(out io.Writer, table map[string]verb) {
	for _, name := range slices.Sorted(maps.Keys(table)) {
		say(out, "  %-58s %s\n", table[name].usage, table[name].about)
	}
}

func say(out io.Writer, format string, a ...any) { _, _ = fmt.Fprintf(out, format, a...) }
