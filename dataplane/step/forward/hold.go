package forward

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// Some servers, such as Django under Gunicorn or uWSGI, read a chunked body as empty and report success. A body of
// unknown length is therefore held until it has a length. These are the bounds for a route without buffer_body.
const (
	maxDocument = 10 << 20 // the default of max_body, so that a default route never releases a document

	// requiredOfLargeUpload is how much a route for larger bodies must be able to hold. Most of its bodies will be
	// released anyway, and requiring maxDocument for each would turn parallel uploads away.
	requiredOfLargeUpload = 1 << 20

	// maxStreamHold is how long a body is held whose client may be waiting for the response before it sends more.
	maxStreamHold = time.Second
)

// documentTypes are the media types of the POST requests that are no full-duplex streams.
var documentTypes = []string{
	"application/json",
	"application/xml",
	"text/xml",
	"application/x-www-form-urlencoded",
	"multipart/form-data",
}

// holdForLength holds a body of unknown length as the route says, so that the endpoint gets a Content-Length. A body
// that exceeds the bounds is released: the endpoint gets the held bytes and then the rest, as a stream.
func holdForLength(x *exchange.Exchange) *problem.Error {
	h := holdOf(x)
	if h.Size == 0 {
		return nil
	}
	_, isWhole, err := x.HoldBody(h)
	if held := x.HeldBody(); held != nil {
		held.IsReleased = !isWhole
	}
	return err
}

// holdOf returns how a body of unknown length is held. The size is zero if it is streamed at once.
func holdOf(x *exchange.Exchange) exchange.Hold {
	if size := x.Route.BufferBody; size != nil {
		return exchange.Hold{Size: int64(*size), Required: int64(*size)}
	}
	if x.Forwarded != nil || x.Target.Upstream.Protocol != routetable.HTTP1 || isDeclaredStream(x) {
		return exchange.Hold{}
	}
	h := exchange.Hold{Size: maxDocument, Required: maxDocument}
	if limit := x.Route.MaxBody; limit == 0 || limit > maxDocument {
		h.Required = requiredOfLargeUpload
	}
	if !isDocument(x) {
		h.Deadline = time.Now().Add(maxStreamHold)
	}
	return h
}

// isDeclaredStream reports whether the request's headers say that it needs to be streamed.
func isDeclaredStream(x *exchange.Exchange) bool {
	incremental, _ := x.Header("incremental")
	return x.HasGRPCType() || x.FieldIDs.Has(message.Trailer) || string(withoutParameters(incremental)) == "?1"
}

// isDocument reports whether the client can be expected to send the whole body before it needs the response.
func isDocument(x *exchange.Exchange) bool {
	if string(x.Method) != http.MethodPost {
		return true
	}
	contentType, _ := x.Find(message.ContentType)
	mediaType := withoutParameters(contentType)
	return slices.ContainsFunc(documentTypes, func(t string) bool { return message.EqualFold(mediaType, t) })
}

func withoutParameters(value []byte) []byte {
	value, _ = message.CutByte(value, ';')
	return bytes.TrimSpace(value)
}

// hasIgnoredBody reports whether the endpoint has sent a complete success before it had got all of a released body.
func hasIgnoredBody(x *exchange.Exchange) bool {
	if held := x.HeldBody(); held == nil || !held.IsReleased || !x.Attempt.IsUploading() {
		return false
	}
	r := &x.Attempt.Response
	_, lengths := message.Find(r.Fields, message.ContentLength)
	return r.Status == http.StatusNoContent || (r.Status/100 == 2 && lengths > 0)
}

// ignoredBodyFailure returns the record of an attempt whose success would hide that the body is lost. The endpoint has
// already acted, so this is only an alarm: the request is not retried, and the endpoint is not blamed.
func (fw *Forwarder) ignoredBodyFailure(x *exchange.Exchange) record {
	fw.Log.Warn().
		Str("route", x.Route.Name).
		Str("endpoint", x.Attempt.Endpoint.Configured.URL).
		Msg("endpoint reported success before it had read a chunked body: raise buffer_body, or set it to 0 if that is intended")
	return brokenOff.because(problem.Error{
		Code: problem.UpstreamReset,
		Detail: "The upstream reported success before it had read the chunked request body, and may have taken it as empty. " +
			"Send a Content-Length, or raise the route's buffer_body.",
	})
}

// newUpload returns the state of an upload that begins now. It keeps a whole body if another attempt may need it: the
// request may be repeated or fall back, the endpoint may reject an edit, or it can say that it has not processed the
// request.
func newUpload(x *exchange.Exchange) *exchange.Upload {
	held := x.HeldBody()
	if held.IsWhole() {
		e := x.Attempt.Endpoint
		mayRepeat := x.IsIdempotent() || x.IsEdited() || fallbackOf(x) != nil
		held.Keep(mayRepeat || e.HTTP2 != nil || e.Gateway != "")
	}
	return &exchange.Upload{Done: make(chan struct{}), IsFromMemory: held.IsWhole()}
}

// rewindBody prepares a whole body for being sent again. The connection of its last upload must have been released.
func rewindBody(x *exchange.Exchange) {
	upload := x.Attempt.Upload
	if upload == nil || !x.HeldBody().IsKept() {
		return
	}
	<-upload.Done
	if upload.Resender == nil { // an upload over HTTP/1.1 has returned its cost
		x.Memory.Add(uploadCost)
	}
	x.Attempt.Upload = nil
	x.HeldBody().Rewind()
}

// freeBody frees what has been sent of a whole body, once no further attempt can follow.
func freeBody(x *exchange.Exchange) {
	if held := x.HeldBody(); held.IsKept() {
		held.Keep(false)
	}
}
