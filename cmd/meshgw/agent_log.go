package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/internal/text/printable"

	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/settings"
)

// agentLog is the log of a node, together with the file of its access log.
type agentLog struct {
	*logs.Log
	file *logs.File // nil if requests are logged to standard error
}

// openLog opens the log of a node. Events are also written to lines.
func openLog(cfg *settings.Config, stderr, lines io.Writer) (*agentLog, error) {
	open := logConfig(cfg.Log, stderr)
	open.Also = lines
	if cfg.Log.AccessFile == "" {
		return &agentLog{Log: logs.Open(stderr, open)}, nil
	}
	file, err := logs.OpenFile(cfg.Log.AccessFile)
	if err != nil {
		return nil, fmt.Errorf("access log: %w", err)
	}
	open.AccessFile = file
	log := logs.Open(stderr, open)
	file.Events = log.Events.With().Str("node", cfg.Node.Name).Str("region", cfg.Node.Region).Logger()
	return &agentLog{Log: log, file: file}, nil
}

// run writes the log until ctx ends. On SIGUSR1 it reopens the file, as nginx does.
func (l *agentLog) run(ctx context.Context) {
	if l.file != nil {
		defer func() { _ = l.file.Close() }() // failed writes have been logged
		rotated := make(chan os.Signal, 1)
		signal.Notify(rotated, syscall.SIGUSR1)
		defer signal.Stop(rotated)
		// Nothing waits for this goroutine, because a network share may never respond.
		go l.reopenOn(ctx, rotated)
	}
	l.Run(ctx)
}

func (l *agentLog) reopenOn(ctx context.Context, rotated <-chan os.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-rotated:
			if err := l.reopen(); err != nil {
				l.file.Events.Error().Err(err).Msg("access log not reopened; the old file stays in use")
			}
		}
	}
}

func (l *agentLog) reopen() error {
	if l.file == nil {
		return nil
	}
	return l.file.Reopen()
}

// checkWritable returns why this user could not append to a file or create it.
func checkWritable(path string) error {
	const write = 2 // W_OK
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return syscall.EISDIR
	}
	err := syscall.Access(path, write)
	if errors.Is(err, os.ErrNotExist) {
		return syscall.Access(filepath.Dir(path), write)
	}
	return err
}

// logConfig returns the level and the format of what a node writes to w.
func logConfig(cfg settings.Log, w io.Writer) logs.Config {
	terminal := isTerminal(w)
	open := logs.Config{Level: cfg.Level}
	if f, ok := w.(*os.File); ok {
		open.Journal = machine.IsJournal(f)
	}
	if cfg.Format == "console" || (cfg.Format == "" && terminal) {
		open.Console = func(out io.Writer) io.Writer {
			return zerolog.ConsoleWriter{
				Out:           out,
				TimeFormat:    time.TimeOnly + ".000",
				NoColor:       !terminal,
				FormatPrepare: plainMessage,
			}
		}
	}
	return open
}

// plainMessage removes control characters from messages. The console writer quotes only
// the other fields.
func plainMessage(event map[string]any) error {
	if text, ok := event[zerolog.MessageFieldName].(string); ok {
		event[zerolog.MessageFieldName] = printable.Line(text)
	}
	return nil
}
