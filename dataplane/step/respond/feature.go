package respond

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// SendFromFeature sends the response of a feature. Its headers are treated like the headers of an
// upstream: the gateway adds to them, as with Vary for CORS.
func (rs *Responder) SendFromFeature(x *exchange.Exchange, from *feature.Response) {
	x.Result.Status = from.Status
	x.Result.VariesByEncoding = from.VariesByEncoding
	var fields []message.Field
	if from.FromUpstream {
		fields = rs.Headers.UpstreamFields(x, from.Fields)
	} else {
		fields = rs.Headers.ResponseFields(x, nil, from.Fields)
	}
	if from.Stream == nil || !message.HasBody(from.Status) {
		rs.writeLocal(x, fields, from.Body, false)
		return
	}
	r := &x.Result.Response
	*r = exchange.Response{Status: from.Status, Fields: fields, Length: from.Length, Close: rs.mustClose(x)}
	switch _, isFile := from.Stream.(message.FileStream); {
	case x.IsHead():
	case from.Length >= 0 && !isFile:
		r.Stream = feature.CheckLength(from.Stream, from.Length)
	default:
		r.Stream = from.Stream
	}
	rs.send(x, r, false)
}

// mustClose reports whether the connection ends after a response of the gateway itself: because the node
// is draining, or because the request's body may not have been read.
func (rs *Responder) mustClose(x *exchange.Exchange) bool {
	return rs.Draining.Load() || (x.Length != 0 && x.Body != nil)
}
