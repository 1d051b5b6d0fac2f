package logs

import (
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
)

// Time format, split at the milliseconds.
const (
	untilSecond = `2006-01-02T15:04:05.`
	zone        = `Z07:00`
)

// clock adds the time to log lines. It formats everything but the milliseconds only once
// a second, which takes a tenth of the time of zerolog's own hook.
type clock struct{ last atomic.Pointer[second] }

// second is the formatted text for one second.
type second struct {
	unix       int64
	head, tail string // before and after the milliseconds
}

// Run implements zerolog.Hook.
func (c *clock) Run(e *zerolog.Event, _ zerolog.Level, _ string) {
	now := time.Now()
	s := c.last.Load()
	if s == nil || s.unix != now.Unix() {
		s = &second{unix: now.Unix(), head: `"` + now.Format(untilSecond), tail: now.Format(zone) + `"`}
		c.last.Store(s)
	}
	ms := now.Nanosecond() / int(time.Millisecond)
	var room [48]byte
	text := append(room[:0], s.head...)
	text = append(text, '0'+byte(ms/100), '0'+byte(ms/10%10), '0'+byte(ms%10))
	e.RawJSON(zerolog.TimestampFieldName, append(text, s.tail...))
}
