package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/internal/sched"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/internal/version"
	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/enroll/membership"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/settings"
)

func agentCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agent [ROUTES.yaml]",
		Short: "Run one node of a mesh",
		Long: `agent runs one node. SIGTERM and SIGINT drain the node and stop it. SIGHUP has the same
effect as 'meshgw reload'. SIGUSR1 reopens the file of the access log.

A flag overrides the environment, and the environment overrides the --config file. The
environment variable of a setting is MESHGW_ followed by the name of its flag, such as
MESHGW_DATA_DIR. The help of each flag ends with its [key] in the file.

With --check, agent prints every error in the settings, the route file, the certificates,
the keys and the tokens, and exits with 1 or 2 if it finds any. It opens no ports and does
not change the data directory, so you can run it beside a running node.`,
		Example: `  meshgw agent routes.yaml
  meshgw agent --upstream http://127.0.0.1:3000
  meshgw agent --routes routes.yaml --keyring keyring.json --join 10.0.0.1
  meshgw agent --config /etc/meshgw/meshgw.yaml
  meshgw agent --config /etc/meshgw/meshgw.yaml --check`,
		Args: cobra.MaximumNArgs(1),
	}
	file := cmd.Flags().String("config", "", "YAML `FILE` with settings (or set MESHGW_CONFIG)")
	only := cmd.Flags().Bool("check", false,
		"check the settings and the files that they refer to, but do not start the node")
	given := map[string][]string{}
	for _, s := range settings.Settings() {
		addSetting(cmd, s, given)
	}
	groupFlagsInHelp(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			if len(given["routes"]) > 0 {
				return fmt.Errorf("%w: route file given twice: %q and --routes %q",
					errUsage, args[0], given["routes"][0])
			}
			given["routes"] = args
		}
		if *only {
			return checkAgent(given, *file, cmd.OutOrStdout(), cmd.ErrOrStderr())
		}
		settings := &settings.Sources{Flags: given, Environ: os.Environ(), File: *file}
		cfg, err := settings.Load()
		if err != nil {
			return err
		}
		return runLogged(cmd.Context(), cfg, settings, cmd.ErrOrStderr())
	}
	return cmd
}

// addSetting adds the flag of a setting. It keeps the value as text: settings.Load checks
// all settings together, from flags, environment and file.
func addSetting(cmd *cobra.Command, s settings.Setting, given map[string][]string) {
	usage := s.Help + " [" + s.Key + "]"
	if s.Absent != "" {
		usage += " (default: " + s.Absent + ")"
	}
	cmd.Flags().Var(settingFlag{s, given}, s.Flag, usage)
	f := cmd.Flags().Lookup(s.Flag)
	f.DefValue = s.Default
	if s.Switch() {
		f.NoOptDefVal = "true"
	}
}

type settingFlag struct {
	setting settings.Setting
	given   map[string][]string
}

func (f settingFlag) String() string { return strings.Join(f.given[f.setting.Flag], ",") }

// Set stores the value. A flag can be given several times.
func (f settingFlag) Set(value string) error {
	f.given[f.setting.Flag] = append(f.given[f.setting.Flag], value)
	return nil
}

// Type returns the placeholder of the value in the help.
func (f settingFlag) Type() string {
	if f.setting.Switch() {
		return "bool"
	}
	return f.setting.Value
}

// runLogged runs a node and its log writer. It ignores SIGPIPE: if the program that reads
// the log exits, log lines are lost, but the node keeps running.
func runLogged(ctx context.Context, cfg settings.Config, settings *settings.Sources, stderr io.Writer) error {
	signal.Ignore(syscall.SIGPIPE)
	defer signal.Reset(syscall.SIGPIPE)
	machine.BoundMemory()
	defer sched.EnableYielding()()
	lines := new(telemetry.Lines)
	log, err := openLog(&cfg, stderr, lines)
	if err != nil {
		return err
	}
	logging, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { log.run(logging) })
	running.Go(func() { machine.ReleaseGarbage(logging) })
	env := node.Environment{Lines: lines, Settings: settings, ReopenAccessLog: log.reopen}
	err = runNode(ctx, node.New(cfg, version.Number, log.Log).WithEnvironment(env), startWarnings(cfg), log.Log)
	stop()
	running.Wait()
	return err
}

// startWarnings returns the warnings about the settings. There are none if the data directory is out of reach,
// because a member's keyring is then unknown, and the start fails with an error about the directory.
func startWarnings(cfg settings.Config) []string {
	_, err := os.Stat(filepath.Join(cfg.DataDir, membership.KeyringFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return cfg.Warnings()
}

func runNode(ctx context.Context, n *node.Node, warnings []string, log *logs.Log) error {
	for _, warning := range warnings {
		log.Events.Warn().Msg(warning)
	}
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	reloaded := make(chan struct{})
	go func() {
		defer close(reloaded)
		for range hangup {
			_ = n.Reload() // Reload logs its errors itself
		}
	}()
	err := n.Run(ctx)
	signal.Stop(hangup)
	close(hangup)
	select {
	case <-reloaded:
	case <-time.After(time.Second): // a file of a network share may never be read
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
