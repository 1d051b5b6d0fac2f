package logs

import (
	"bytes"
	"log"

	"github.com/rs/zerolog"
)

// stdLogWriter receives what libraries write to the standard log. Other hosts can cause many
// of these lines, so they are only logged at debug level.
type stdLogWriter struct{ events zerolog.Logger }

// Write implements io.Writer.
func (l stdLogWriter) Write(line []byte) (int, error) {
	l.events.Debug().Str("from", "library").Msg(string(bytes.TrimSpace(line)))
	return len(line), nil
}

// redirectStandardLog redirects the standard log of the process to events.
func redirectStandardLog(events zerolog.Logger) {
	log.SetFlags(0)
	log.SetOutput(stdLogWriter{events})
}
