package cache

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

const (
	// maxBody is the size of the largest body that is stored, in bytes.
	maxBody = 1 << 20
	// bodyWait is how long other requests wait for a body whose client reads slowly, or that may be a stream.
	bodyWait = 2 * time.Second
)

// fill copies a body into an entry while the client receives it. It never delays a piece of the body.
type fill struct {
	exchange.ResponseBody
	fetch    *fetch
	entry    *entry // nil once the fill has stopped
	length   int64  // negative if it is unknown
	reserved int64  // bytes in the store
	timers   []*time.Timer
	reading  atomic.Bool // the fill is waiting for the upstream, and not for its client
}

// newFill returns nil if the cache has no room for the body.
func newFill(t *fetch, e *entry, body exchange.ResponseBody, length int64) *fill {
	f := &fill{ResponseBody: body, fetch: t, entry: e, length: length}
	if !f.grow(max(0, length)) {
		return nil
	}
	if t.flight != nil {
		f.limitWaiting()
	}
	return f
}

// limitWaiting releases the waiting requests if the body is late. The timers only read fields that no longer change.
func (f *fill) limitWaiting() {
	t := f.fetch
	f.timers = append(f.timers, time.AfterFunc(bodyWait, func() {
		if !f.reading.Load() {
			t.route.cache.store.land(t.flight, false) // a request with a faster client takes over
		}
	}))
	if f.length >= 0 {
		return
	}
	// A body to which the upstream has given a lifetime is more likely a slow page than an endless stream.
	isStreamAfter := bodyWait
	if f.entry.policy.HasOwnLifetime {
		isStreamAfter = maxWait
	}
	f.timers = append(f.timers, time.AfterFunc(isStreamAfter, func() {
		if f.reading.Load() {
			t.pass()
		}
	}))
}

// Whole implements exchange.ResponseBody.
func (f *fill) Whole() ([]byte, bool) {
	body, ok := f.ResponseBody.Whole()
	if ok {
		f.add(body, true)
	}
	return body, ok
}

// Next implements message.Stream.
func (f *fill) Next() ([]byte, error) {
	f.reading.Store(true)
	piece, err := f.ResponseBody.Next()
	f.reading.Store(false)
	switch isEnd := errors.Is(err, io.EOF); {
	case f.entry == nil:
	case isEnd && len(f.Trailers()) > 0:
		f.stop()
		f.fetch.pass()
	case err != nil && !isEnd:
		f.fetch.end()
	default:
		f.add(piece, isEnd)
	}
	return piece, err
}

// add stores the entry as soon as its body is complete. The client's next request then finds the entry.
func (f *fill) add(piece []byte, isEnd bool) {
	e := f.entry
	if e == nil {
		return
	}
	size := int64(len(e.body) + len(piece))
	if size > f.reserved && (size > maxBody || !f.grow(min(2*size, maxBody))) {
		f.stop()
		f.fetch.pass()
		return
	}
	e.body = append(e.body, piece...)
	if int64(len(e.body)) != f.length && (!isEnd || f.length >= 0) {
		return
	}
	if f.length < 0 {
		e.body = slices.Clone(e.body) // without the unused room
	}
	f.stop()
	f.fetch.commit(e)
}

// grow makes room for a body of the given size.
func (f *fill) grow(size int64) bool {
	if !f.fetch.route.cache.store.reserve(size - f.reserved) {
		return false
	}
	f.reserved = size
	f.entry.body = slices.Grow(f.entry.body, int(size)-len(f.entry.body))
	return true
}

// stop ends the copying, and gives the room back. It may be called several times.
func (f *fill) stop() {
	if f.entry == nil {
		return
	}
	for _, timer := range f.timers {
		timer.Stop()
	}
	f.fetch.route.cache.store.reserve(-f.reserved)
	f.entry = nil
}

// drain reads a body that no client receives. It gives up after maxWait, or if the body cannot be stored.
func (f *fill) drain() error {
	if _, ok := f.Whole(); ok {
		return nil
	}
	began := time.Now()
	return f.drainWhile(func() bool { return time.Since(began) < maxWait })
}

// drainWhile is like drain, but gives up when isWanted returns false.
func (f *fill) drainWhile(isWanted func() bool) error {
	for f.entry != nil && isWanted() {
		if _, err := f.Next(); err != nil && !errors.Is(err, io.EOF) {
			return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		} else if err != nil {
			break
		}
	}
	return nil
}
