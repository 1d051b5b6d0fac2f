package forward

import (
	"net"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/socket/bulk"
	"github.com/meshgw/meshgw/dataplane/upstream"
)

// splicer is a request body that the kernel can forward by itself.
type splicer interface {
	// Splice is bulk.Splice for the next bytes of the body. The next read continues behind them.
	Splice(to net.Conn) (bulk.Pipe, bool)
}

// spliceBody lets the kernel forward x.Body, for as long as much of it has arrived and the endpoint has room. The
// bodies of mirrored requests and of gRPC calls are always copied, because the node has to see their bytes.
func (fw *Forwarder) spliceBody(x *exchange.Exchange, to *upstream.Conn) (err error) {
	body, ok := x.Body.(splicer)
	if !ok || x.GRPC || x.Attempt.Mirror != nil {
		return nil
	}
	for err == nil {
		pipe, ok := body.Splice(to.Conn)
		if !ok {
			break
		}
		err = fw.sendPipe(x, to, &pipe)
		pipe.Release()
	}
	return err
}

// sendPipe counts the part of x.Body that is in the pipe, and writes it to the endpoint.
func (fw *Forwarder) sendPipe(x *exchange.Exchange, to *upstream.Conn, pipe *bulk.Pipe) error {
	x.Result.BytesIn += int64(pipe.Len)
	if _, err := fw.checkPiece(x, nil, nil); err != nil {
		return err
	}
	if err := to.RenewWriteTimeout(x.Target.Timeouts.Idle); err != nil {
		return err
	}
	if err := x.Attempt.Upload.TimeWrite(func() error { return to.WritePipe(pipe) }); err != nil {
		return err
	}
	renewResponseTimeout(x, to)
	return nil
}
