package dataplane

import (
	"crypto/tls"

	"github.com/meshgw/meshgw/dataplane/socket/bulk"
)

// maxRecord is the most data that a TLS record holds, in bytes.
const maxRecord = 16 << 10

// recordBatch collects TLS records for a single write to the socket. crypto/tls writes each record separately.
type recordBatch struct {
	buffer   bulk.Buffer
	records  []byte // the used part of buffer
	expected int    // the records are written as soon as they have this many bytes
}

// beginBatch announces that at least n bytes are about to be written without a pause, so that their TLS records
// can be sent together. If it returns true, the caller must call endBatch after the writes.
//
// Records are longer than their data, so the batch is sent within the last write at the latest. crypto/tls
// therefore sees every error of the socket, and keeps its own messages in order.
func (c *clientConn) beginBatch(n int) bool {
	secure, ok := c.Conn.(*tls.Conn)
	if !ok || n <= maxRecord {
		return false
	}
	buffer, ok := bulk.Take(secure, n, c.server.load.Memory)
	if ok {
		secure.NetConn().(*tlsSocket).setBatch(&recordBatch{buffer: buffer, records: buffer.Bytes[:0], expected: n})
	}
	return ok
}

// endBatch gives back the buffer that beginBatch has taken.
func (c *clientConn) endBatch() { c.Conn.(*tls.Conn).NetConn().(*tlsSocket).setBatch(nil) }

func (t *tlsSocket) setBatch(b *recordBatch) {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	if t.batch != nil {
		t.batch.buffer.Release()
	}
	t.batch = b
}

// Write implements net.Conn.
func (t *tlsSocket) Write(p []byte) (int, error) {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	b := t.batch
	if b == nil || len(b.records) >= b.expected {
		return t.write(p)
	}
	b.records = append(b.records, p...)
	if len(b.records) >= b.expected {
		if _, err := t.write(b.records); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// batchingConn is the TLS connection of an HTTP/2 client. It sends the records of each write together.
type batchingConn struct {
	*tls.Conn
	client *clientConn
}

// Write implements net.Conn.
func (b batchingConn) Write(p []byte) (int, error) {
	if b.client.beginBatch(len(p)) {
		defer b.client.endBatch()
	}
	return b.Conn.Write(p)
}
