package logs

import (
	"runtime"
	"sync/atomic"
)

// appendBuffer is a lock-free append buffer. A writer reserves space by adding to end, copies its
// line, and adds to copied. close adds a very large number to end, so that a writer that
// still has the old buffer cannot append to it.
type appendBuffer struct {
	data   []byte
	end    atomic.Int64 // offset after the last reserved byte
	copied atomic.Int64 // bytes that are complete
	fullAt atomic.Int64 // 1 + offset of the first line that did not fit; 0 = all lines fit
}

const closedOffset = 1 << 62

// append copies line if it fits. first reports that the buffer was empty, half that the
// line has made it half full.
func (p *appendBuffer) append(line []byte) (fits, first, half bool) {
	end := p.end.Add(int64(len(line)))
	begin := end - int64(len(line))
	size := int64(len(p.data))
	if end > size {
		if begin <= size { // this is the first line that did not fit
			p.fullAt.Store(begin + 1)
		}
		return false, false, false
	}
	copy(p.data[begin:end], line)
	p.copied.Add(int64(len(line)))
	return true, begin == 0, begin < size/2 && end >= size/2
}

// close prevents further lines, waits for writers that are still copying, and returns all
// lines.
func (p *appendBuffer) close() []byte {
	end := p.end.Add(closedOffset) - closedOffset
	for end > int64(len(p.data)) { // a line did not fit; its writer stores the offset in a moment
		if refused := p.fullAt.Load(); refused > 0 {
			end = refused - 1
			break
		}
		runtime.Gosched()
	}
	for p.copied.Load() < end {
		runtime.Gosched()
	}
	return p.data[:end]
}
