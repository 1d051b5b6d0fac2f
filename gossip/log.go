package gossip

import (
	"bytes"
	"strings"

	"github.com/rs/zerolog"

	"golang.org/x/time/rate"
)

// logBridge turns the log lines of Serf and memberlist into structured events. A line
// looks like this:
//
//	2026/01/02 15:04:05 [WARN] memberlist: Refuting a suspect message
//
// Their INFO lines become debug events: this package logs what matters to operators
// itself.
type logBridge struct {
	log     zerolog.Logger
	stats   *stats
	rate    *rate.Limiter
	repeats warningLimiter // memberlist would log a peer that it can't reach several times a second
}

// maxLogLines is the limit per second. Unauthenticated senders can make memberlist log a
// line for each packet.
const maxLogLines = 20

// Write implements io.Writer; log.Logger calls it with whole lines.
func (b *logBridge) Write(line []byte) (int, error) {
	n := len(line)
	_, line, _ = bytes.Cut(line, []byte("["))
	level, text, ok := bytes.Cut(line, []byte("] "))
	if !ok {
		return n, nil
	}
	text = bytes.TrimSpace(text)
	if bytes.Contains(text, []byte("Decrypt packet failed")) {
		b.stats.undecryptable.Add(1)
	}
	at := severity(level, text)
	write := func() bool {
		if !b.rate.Allow() {
			return false
		}
		b.log.WithLevel(at).Str("part", "serf").Msg(explained(string(text)))
		return true
	}
	switch {
	case at < b.log.GetLevel():
	case at < zerolog.WarnLevel:
		write()
	default:
		b.repeats.limit(string(text), "", write)
	}
	return n, nil
}

// explained returns text, or for a line that operators ask about what it means.
func explained(text string) string {
	if strings.HasPrefix(text, "memberlist: Refuting a suspect message") { // the sender that it names may be this node
		return "another node got no answer from this one and suspected that it had failed, which is corrected now. Packets were lost, or this node was paused or too busy"
	}
	return text
}

func severity(level, text []byte) zerolog.Level {
	switch {
	case bytes.HasPrefix(text, []byte("agent")), // repeats what Serf has logged
		bytes.HasPrefix(text, []byte("memberlist: Refuting a dead message")), // after each restart
		bytes.HasSuffix(text, []byte("use of closed network connection")),    // while this node stops
		bytes.Equal(text, []byte("serf: Shutdown without a Leave")):
		return zerolog.DebugLevel
	case string(level) == "WARN":
		return zerolog.WarnLevel
	case string(level) == "ERR", string(level) == "ERROR":
		return zerolog.ErrorLevel
	}
	return zerolog.DebugLevel
}
