package meshtest

import (
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

// Trace writes a line to w for each packet and each write to a stream. The line has the time, both IP addresses, and the
// size and checksum of the data. Two runs that have the same trace have behaved alike.
func (n *Network) Trace(w io.Writer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.trace = w
}

// record adds a write to the trace. The caller holds mu.
func (n *Network) record(from, to string, data []byte) {
	if n.trace != nil {
		_, _ = fmt.Fprintln(n.trace, time.Now().UnixNano(), from, to, len(data), crc32.ChecksumIEEE(data))
	}
}
