package logs

import (
	"io"
	"sync/atomic"

	"github.com/rs/zerolog"
)

// eventWriter writes events from a level up.
type eventWriter struct {
	level atomic.Int32 // a zerolog.Level

	errors, warnings, others, details io.Writer
}

// newEventWriter returns a writer to out, to which form gives the form of the lines.
func newEventWriter(out io.Writer, form func(io.Writer) io.Writer, journal bool) *eventWriter {
	mark := func(priority string) io.Writer {
		if !journal {
			return form(out)
		}
		return form(prefixWriter{out, priority})
	}
	return &eventWriter{errors: mark("<3>"), warnings: mark("<4>"), others: form(out), details: mark("<7>")}
}

// setLevel sets the level. Events below it are not even formatted, unless they are for Config.Also.
func (w *eventWriter) setLevel(level zerolog.Level) {
	w.level.Store(int32(level))
	zerolog.SetGlobalLevel(min(level, zerolog.InfoLevel))
}

// Write implements io.Writer.
func (w *eventWriter) Write(line []byte) (int, error) { return w.others.Write(line) }

// WriteLevel implements zerolog.LevelWriter.
func (w *eventWriter) WriteLevel(level zerolog.Level, line []byte) (int, error) {
	switch {
	case int32(level) < w.level.Load():
		return len(line), nil
	case level < zerolog.InfoLevel:
		return w.details.Write(line)
	case level == zerolog.WarnLevel:
		return w.warnings.Write(line)
	case level > zerolog.WarnLevel && level < zerolog.NoLevel:
		return w.errors.Write(line)
	}
	return w.others.Write(line)
}

// prefixWriter writes each line with a prefix.
type prefixWriter struct {
	out    io.Writer
	prefix string
}

// Write implements io.Writer.
func (w prefixWriter) Write(line []byte) (int, error) {
	_, err := w.out.Write(append([]byte(w.prefix), line...))
	return len(line), err
}
