package upstream

import (
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/bulk"
)

// SpliceTo lets the kernel forward a body of known length, for as long as much of it has arrived and the connection to
// has room. It returns how many bytes it has sent, and Next continues behind them. After an error the response is
// broken. The connection to must have no write deadline.
func (r *Response) SpliceTo(to net.Conn) (sent int64, err error) {
	c := r.conn
	for r.Length > 0 && c.buffered() == 0 && c.account != nil && err == nil {
		if c.boosted != nil { // the boost may end during this loop
			r.Boost(to)
		}
		pipe, ok := bulk.Splice(to, c.Conn, r.remaining, c.account)
		if !ok {
			break
		}
		err = pipe.Flush()
		pipe.Release()
		sent += int64(pipe.Sent)
		r.remaining -= int64(pipe.Len)
		c.speedometer.bytes += int64(pipe.Len)
		c.followSpeed(time.Now())
		r.complete = r.remaining == 0
	}
	return sent, err
}

// WritePipe is Write for the data of a pipe that leads to this connection. The head of the request must have been written.
func (c *Conn) WritePipe(pipe *bulk.Pipe) error {
	for {
		if err := pipe.Flush(); err == nil || !c.writeDeadlineMoved(err) {
			return err
		}
	}
}
