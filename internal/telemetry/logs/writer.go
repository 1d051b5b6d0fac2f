package logs

import (
	"bytes"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// batchDelay is the delay between two writes. Writing many lines together takes a tenth of
// the time.
const batchDelay = 10 * time.Millisecond

// writer buffers whole lines and writes them to out while run runs. Write never blocks
// and is safe for concurrent use.
type writer struct {
	out      io.Writer
	buffer   atomic.Pointer[appendBuffer] // current buffer
	spare    []byte                       // memory for the next buffer, used only by run
	hasLines chan struct{}                // signals that the buffer is not empty
	halfFull chan struct{}                // signals that the buffer is half full
	dropped  atomic.Uint64                // lines
}

func newWriter(out io.Writer, size int) *writer {
	w := &writer{
		out:      out,
		hasLines: make(chan struct{}, 1),
		halfFull: make(chan struct{}, 1),
		spare:    make([]byte, size),
	}
	w.buffer.Store(&appendBuffer{data: make([]byte, size)})
	return w
}

// Write buffers a line, or drops it if the buffer is full. It never fails.
func (w *writer) Write(line []byte) (int, error) {
	p := w.buffer.Load()
	fits, first, half := p.append(line)
	if next := w.buffer.Load(); !fits && next != p { // run has replaced the buffer in the meantime
		fits, first, half = next.append(line)
	}
	if !fits {
		w.dropped.Add(1)
	}
	if first {
		signal(w.hasLines)
	}
	if half {
		signal(w.halfFull)
	}
	return len(line), nil
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run writes lines until ctx ends, and then the remaining ones.
func (w *writer) run(ctx context.Context) {
	rest := time.NewTimer(0)
	defer rest.Stop()
	for ctx.Err() == nil {
		select {
		case <-w.hasLines:
			w.flush()
		case <-ctx.Done():
		}
		rest.Reset(batchDelay)
		select {
		case <-rest.C:
		case <-w.halfFull:
		case <-ctx.Done():
		}
	}
	w.flush()
}

// turn is about how many bytes one write has. The writers of events and requests share a file: if it is slow,
// an event waits for one turn, not for all requests in the buffer.
const turn = 64 << 10

// shared is a file to which several write in turns. The lock of a file is not fair: who has just written would
// get it again.
type shared struct {
	mu  sync.Mutex
	out io.Writer
}

// Write implements io.Writer.
func (s *shared) Write(lines []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out.Write(lines)
}

// flush writes the buffered lines. Lines that out does not accept are lost and counted.
func (w *writer) flush() {
	full := w.buffer.Swap(&appendBuffer{data: w.spare})
	for left := full.close(); len(left) > 0; {
		lines := left
		if len(left) > turn {
			lines = left[:turn+1+bytes.IndexByte(left[turn:], '\n')] // each line ends with one
		}
		if n, err := w.out.Write(lines); err != nil {
			w.dropped.Add(uint64(bytes.Count(left[max(0, n):], []byte("\n"))))
			break
		}
		left = left[len(lines):]
	}
	w.spare = full.data
}
