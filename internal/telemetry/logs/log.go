package logs

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// Sizes of the buffers in bytes. The one for requests is enough for 0.1 s at 100,000
// requests/s, in case the disk is busy.
const (
	eventBufferSize   = 1 << 20
	requestBufferSize = 8 << 20
)

// Log has the loggers of a node.
type Log struct {
	Events   zerolog.Logger // everything except requests
	Requests zerolog.Logger // one line for each request

	// Access takes whole lines of the access log in any format, and never blocks. They go to Config.AccessFile,
	// or without that file to the same output as Requests. Access is nil in the result of Plain.
	Access io.Writer

	writers []*writer    // for events, requests and Config.AccessFile; empty = lines are written synchronously
	events  *eventWriter // nil = the same
}

// Config configures a Log.
type Config struct {
	// Level is the log level for events. See SetLevel.
	Level zerolog.Level

	// Journal is set if journald reads the lines. They then begin with their priority, as sd-daemon(3)
	// describes: journald limits the rate of each priority by itself, so that many requests do not cost
	// warnings and errors.
	Journal bool

	// Console, if set, returns a writer that converts JSON lines to a readable form.
	Console func(out io.Writer) io.Writer

	// Also, if set, gets a copy of all events from level info up, as JSON, whatever Level
	// is.
	Also io.Writer

	// AccessFile, if set, gets the lines that are written to Log.Access. It may block without delaying other lines.
	AccessFile io.Writer
}

// maxError is the maximum length of an error in a line. An error may list thousands of
// problems in a file, but a line must fit into the buffer.
const maxError = 4 << 10

// shortError returns the text of an error. Long texts are cut, if possible at a line
// break.
func shortError(err error) any {
	if err == nil { // zerolog passes it on, and then omits the field
		return nil
	}
	text := err.Error()
	if len(text) <= maxError {
		return text
	}
	begin := strings.ToValidUTF8(text[:maxError], "")
	if end := strings.LastIndexByte(begin, '\n'); end > maxError/2 {
		begin = begin[:end]
	}
	return fmt.Sprintf("%s\n... and %d bytes more", begin, len(text)-len(begin))
}

// Open returns a Log that writes to out while Run runs. It changes global settings: field
// names, time and error format of zerolog, and the standard log, which it redirects to
// the Log at debug level.
func Open(out io.Writer, cfg Config) *Log {
	zerolog.MessageFieldName = "msg"
	zerolog.TimeFieldFormat = untilSecond + "000" + zone
	zerolog.ErrorMarshalFunc = shortError
	file := &shared{out: out}
	l := &Log{writers: []*writer{newWriter(file, eventBufferSize)}}
	if cfg.AccessFile == nil {
		l.writers = append(l.writers, newWriter(file, requestBufferSize))
	} else { // few requests are still logged to out, so the file gets the large buffer
		l.writers = append(l.writers, newWriter(file, eventBufferSize), newWriter(cfg.AccessFile, requestBufferSize))
	}
	l.Access = l.writers[len(l.writers)-1]
	form := func(w io.Writer) io.Writer {
		if cfg.Console != nil {
			return cfg.Console(w)
		}
		return w
	}
	l.events = newEventWriter(l.writers[0], form, cfg.Journal)
	l.SetLevel(cfg.Level)
	events := []io.Writer{l.events}
	if cfg.Also != nil {
		events = append(events, cfg.Also)
	}
	l.Events = zerolog.New(zerolog.MultiLevelWriter(events...)).Hook(new(clock))
	l.Requests = zerolog.New(form(l.writers[1])).Hook(new(clock))
	redirectStandardLog(l.Events)
	return l
}

// SetLevel sets from which level up events are written. Requests are always written.
func (l *Log) SetLevel(level zerolog.Level) {
	if l.events != nil {
		l.events.setLevel(level)
	}
}

// flushTimeout bounds the writing of the last lines. Otherwise a pipe that is not read would
// block the end of the process.
const flushTimeout = 2 * time.Second

// Run writes lines until ctx ends, and then for a short time those that are left.
func (l *Log) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, w := range l.writers {
		all.Go(func() { w.run(ctx) })
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		all.Wait()
	}()
	select {
	case <-written:
		return
	case <-ctx.Done():
	}
	select {
	case <-written:
	case <-time.After(flushTimeout):
	}
}

// Dropped returns how many lines were dropped because the buffer was full.
func (l *Log) Dropped() (events, requests uint64) {
	if len(l.writers) == 0 {
		return 0, 0
	}
	for _, w := range l.writers[1:] {
		requests += w.dropped.Load()
	}
	return l.writers[0].dropped.Load(), requests
}
