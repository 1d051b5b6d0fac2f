package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	maxStreams         = 64               // all status pages together count as one
	streamWriteTimeout = 10 * time.Second // for one write; slower clients are disconnected
	heartbeatInterval  = time.Second      // between comments, by which a client notices a frozen node
	refreshTimeout     = 10 * time.Second
)

// broadcaster collects the data of its topics once for all streams, and only while there is
// one.
type broadcaster struct {
	topics      []topic       // in the order in which a stream gets them
	firstStream chan struct{} // signals that there is a stream again

	mu          sync.Mutex // guards the rest
	streams     map[*stream]struct{}
	latest      map[string][]byte  // JSON by topic
	stopRefresh context.CancelFunc // stops the refresh loops; nil = none are running
	draining    bool

	version   int64            // grows with each change of latest
	changedAt map[string]int64 // the version of each topic's last change
	polled    *stream          // keeps the topics refreshed for clients that poll; nil if none has lately
	pollsEnd  *time.Timer      // removes polled
}

// stream is one client that follows the events. It gets the latest data of each topic that has changed,
// and may skip older data.
type stream struct {
	changed       chan struct{}
	changedTopics map[string]bool // guarded by broadcaster.mu
}

func newBroadcaster(topics []topic) *broadcaster {
	return &broadcaster{
		topics:      topics,
		firstStream: make(chan struct{}, 1),
		streams:     map[*stream]struct{}{},
		latest:      map[string][]byte{},
		version:     time.Now().UnixMicro(), // above the versions that a page has from before a restart
		changedAt:   map[string]int64{},
	}
}

// run refreshes the data while there are streams, until ctx ends.
func (l *broadcaster) run(ctx context.Context) {
	defer l.endStreams()
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.firstStream:
		}
		l.refreshAll(ctx)
	}
}

// refreshAll refreshes every topic at its own interval until the last stream ends.
func (l *broadcaster) refreshAll(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !l.startRefresh(cancel) {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, t := range l.topics {
		wg.Go(func() { l.refreshUntil(ctx, t) })
	}
}

// refreshUntil refreshes a topic until ctx ends. If its early signal never rests, every other
// refresh still waits for its time, because each takes the same CPU time.
func (l *broadcaster) refreshUntil(ctx context.Context, t topic) {
	const (
		soonest  = 5 // a fifth of the pause is always kept
		mostLeft = 3 // early refreshes in a row
	)
	for left := mostLeft; ctx.Err() == nil; {
		pause := t.pause(l.refresh(ctx, t))
		early := t.early
		if left == 0 {
			early = nil
		}
		loop.Pause(ctx, pause/soonest)
		if sleep(ctx, pause-pause/soonest, early) {
			left--
		} else {
			left = min(mostLeft, left+1)
		}
	}
}

// sleep returns after a time, when early is signalled, or when ctx ends. It reports whether it was early.
func sleep(ctx context.Context, pause time.Duration, early <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-early:
		return true
	case <-time.After(pause):
	}
	return false
}

// startRefresh stores cancel for the end of the last stream. It returns false if that has ended
// already.
func (l *broadcaster) startRefresh(cancel context.CancelFunc) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopRefresh = cancel
	return len(l.streams) > 0
}

// refresh returns the number of bytes that it has published.
func (l *broadcaster) refresh(ctx context.Context, t topic) int {
	within, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	data, err := json.Marshal(t.load(within))
	if err != nil {
		panic(err) // cannot happen with the types of package api
	}
	if ctx.Err() == nil {
		l.publish(t.name, data)
	}
	return len(data)
}

func (l *broadcaster) publish(topic string, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytes.Equal(l.latest[topic], data) {
		return
	}
	l.latest[topic] = data
	l.version++
	l.changedAt[topic] = l.version
	for s := range l.streams {
		s.changedTopics[topic] = true
		loop.Wake(s.changed)
	}
}

// endStreams ends all streams.
func (l *broadcaster) endStreams() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.draining = true
	for s := range l.streams {
		loop.Wake(s.changed)
	}
}

// add registers a stream, which first gets all current data. It returns nil if there are
// too many.
func (l *broadcaster) add() *stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addLocked()
}

func (l *broadcaster) addLocked() *stream {
	if l.draining || len(l.streams) >= maxStreams {
		return nil
	}
	s := &stream{changed: make(chan struct{}, 1), changedTopics: map[string]bool{}}
	if len(l.streams) == 0 {
		clear(l.latest) // data from before the last stream ended
	}
	for topic := range l.latest {
		s.changedTopics[topic] = true
	}
	l.streams[s] = struct{}{}
	loop.Wake(s.changed)
	loop.Wake(l.firstStream)
	return s
}

func (l *broadcaster) remove(s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.streams, s)
	if s == l.polled {
		l.polled = nil
	}
	if len(l.streams) == 0 && l.stopRefresh != nil {
		l.stopRefresh()
	}
}

// takeEvents returns the data that changed since the last call, as server-sent events.
func (l *broadcaster) takeEvents(s *stream) (events []byte, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.topics {
		if s.changedTopics[t.name] {
			events = appendEvent(events, t.name, l.latest[t.name])
		}
	}
	clear(s.changedTopics)
	return events, l.draining
}

// live streams the events of all topics, or with ?page=1 those of the status page. With ?after=ID it returns
// only the events that are ready.
func (s *Server) live(r *request) (any, error) {
	from := s.liveEvents
	if r.Query.Text("page") == "1" {
		from = s.pageEvents
	}
	if r.Query.Has("after") {
		return from.poll(r.Query.Text("after"))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.stream(w, r, from) }), nil
}

// stream sends server-sent events. Compact JSON has no line breaks, so each event has one data line.
func (s *Server) stream(w http.ResponseWriter, r *http.Request, from *broadcaster) {
	mine := from.add()
	if mine == nil {
		w.Header().Set("Retry-After", "10")
		const format = "too many open event streams (limit %d): close one and try again"
		writeError(w, api.NewProblem(http.StatusServiceUnavailable, format, maxStreams))
		return
	}
	defer from.remove(mine)
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	out := http.NewResponseController(w)
	beat := time.NewTicker(heartbeatInterval)
	defer beat.Stop()
	events := []byte(": hello\n\n")
	ended := false
	for !ended {
		if out.SetWriteDeadline(time.Now().Add(streamWriteTimeout)) != nil {
			return
		}
		if _, err := w.Write(events); err != nil || out.Flush() != nil {
			return // disconnected or too slow
		}
		select {
		case <-r.Context().Done():
			return
		case <-beat.C:
			if _, refused := s.access.authenticate(r); refused != nil {
				return // the token was taken back
			}
			events = []byte(": still here\n\n")
		case <-mine.changed:
			events, ended = from.takeEvents(mine)
		}
	}
}
