package admin

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
)

// The status page polls for its events. A browser opens only six HTTP/1.1 connections to a node for all its tabs, so a
// stream for each tab would leave none for the other calls.

// pollPause is how long the topics are still refreshed after the last poll. A page polls every second.
const pollPause = 5 * time.Second

// poll returns a handler that sends the events since the one with the given ID, or all events if the ID is 0.
func (l *broadcaster) poll(after string) (any, error) {
	version, err := strconv.ParseInt(after, 10, 64)
	if err != nil {
		return nil, api.NewProblem(http.StatusBadRequest, "?after must be the ID of an event, or 0")
	}
	events, ok := l.eventsAfter(version)
	if !ok {
		return nil, api.NewProblem(http.StatusServiceUnavailable, "the node is stopping, or has too many event streams")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(streamWriteTimeout))
		_, _ = w.Write(events) // a client that has left asks again
	}), nil
}

// eventsAfter returns the current ID and the topics that have changed since a version, as server-sent events.
func (l *broadcaster) eventsAfter(version int64) (events []byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.polled == nil {
		s := l.addLocked()
		if s == nil {
			return nil, false
		}
		l.polled = s
		l.pollsEnd = time.AfterFunc(pollPause, func() { l.remove(s) })
	}
	l.pollsEnd.Reset(pollPause)
	if version > l.version { // it is from before a restart, and the clock was set back
		version = 0
	}
	events = fmt.Appendf(events, "id: %d\n\n", l.version)
	for _, t := range l.topics {
		if data := l.latest[t.name]; data != nil && l.changedAt[t.name] > version {
			events = appendEvent(events, t.name, data)
		}
	}
	return events, !l.draining
}

func appendEvent(events []byte, topic string, data []byte) []byte {
	return fmt.Appendf(events, "event: %s\ndata: %s\n\n", topic, data)
}
