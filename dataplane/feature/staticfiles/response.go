package staticfiles

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// freeBody is the size of a body that the basic cost of a request covers in the memory budget.
const freeBody = 4 << 10

// labels are what the headers of a response say besides the file's validators. They depend on the route and the request.
type labels struct {
	mediaType          string
	encoding           string // the encoding of a compressed file, or empty
	immutable, private bool
	variesByEncoding   bool
	isFallback         bool
	hasRouteLifetime   bool // the route's response_headers say how long browsers may keep the file
}

// sharedResponse is a response that all requests with the same labels can use.
type sharedResponse struct {
	feature.Response
	labels labels
}

// respond returns the response with f, and the hook that closes the file. It may also reject the request.
func respond(x *exchange.Exchange, found *search, f *file, l labels) (*feature.Response, feature.Hook, error) {
	status, part := evaluate(x.Fields, f)
	l.hasRouteLifetime = givesLifetime(x.Route.ResponseHeaders, status, l.private)
	switch status {
	case 304:
		return &feature.Response{
			Status:           status,
			Fields:           l.cacheFields(f),
			VariesByEncoding: l.variesByEncoding,
		}, nil, nil
	case 412:
		x.Result.Reject(problem.Error{
			Code:   problem.BadRequest,
			Status: status,
			Detail: "The file does not meet the request's precondition.",
		})
		return nil, nil, nil
	case 416:
		size := message.Append(nil, "content-range", fmt.Appendf(nil, "bytes */%d", f.size))
		x.Result.Reject(problem.Error{
			Code:   problem.BadRequest,
			Status: status,
			Detail: "The range is invalid or lies outside the file.",
			Fields: size,
		})
		return nil, nil, nil
	}
	// A slow client holds either a buffer, or the content even after it has left the cache.
	held := min(f.size, bufferSize)
	if held > freeBody && !x.IsHead() && !feature.ReserveResponse(x, int(held), f.size) {
		feature.RejectOutOfMemory(x)
		return nil, nil, nil
	}
	if status == 200 && f.isSmall() {
		return wholeResponse(f, l), nil, nil
	}
	r := &feature.Response{Status: status, Fields: l.bodyFields(f), VariesByEncoding: l.variesByEncoding}
	if status == 206 {
		contentRange := fmt.Appendf(nil, "bytes %d-%d/%d", part.offset, part.offset+part.length-1, f.size)
		r.Fields = message.Append(r.Fields, "content-range", contentRange)
	}
	if f.isSmall() {
		r.Body = f.content[part.offset:][:part.length]
		return r, nil, nil
	}
	opened, err := found.take(f)
	if err != nil {
		return nil, nil, err
	}
	b := &body{file: opened, rest: part}
	r.Stream = b
	r.Length = part.length
	return r, b, nil
}

// wholeResponse returns the response with all of a small file.
func wholeResponse(f *file, l labels) *feature.Response {
	shared := f.whole.Load()
	if shared == nil || shared.labels != l {
		response := feature.Response{
			Status:           200,
			Fields:           l.bodyFields(f),
			Body:             f.content,
			VariesByEncoding: l.variesByEncoding,
		}
		shared = &sharedResponse{response, l}
		f.whole.Store(shared)
	}
	return &shared.Response
}

// cacheFields returns the headers that a 304 response shares with the response that has the body.
func (l labels) cacheFields(f *file) []message.Field {
	const mostFields = 8
	fields := make([]message.Field, 0, mostFields)
	fields = appendField(fields, "etag", f.etag)
	fields = appendField(fields, "last-modified", f.lastModified)
	fields = appendText(fields, "cache-control", l.cacheControl())
	return appendText(fields, "vary", l.vary())
}

func (l labels) bodyFields(f *file) []message.Field {
	fields := appendText(l.cacheFields(f), "content-type", l.mediaType)
	fields = appendText(fields, "content-encoding", l.encoding)
	return appendText(fields, "accept-ranges", "bytes")
}

func (l labels) cacheControl() string {
	switch {
	case l.hasRouteLifetime && l.private:
		return "private"
	case l.hasRouteLifetime:
		return ""
	case l.immutable && l.private:
		return "private, max-age=31536000, immutable"
	case l.immutable:
		return "max-age=31536000, immutable"
	case l.private:
		return "private, no-cache"
	}
	return "no-cache"
}

// givesLifetime reports whether a route's headers give a file a lifetime, which the default Cache-Control would defeat.
// edits may be nil.
func givesLifetime(edits *routetable.HeaderEdit, status int, isPrivate bool) bool {
	if status == 304 { // its headers replace those that the browser has stored from a 200
		status = 200
	}
	edit := edits.ForStatus(status)
	if edit == nil {
		return false
	}
	isLifetime := func(f routetable.Field) bool {
		if f.Name == "cache-control" {
			return strings.Contains(strings.ToLower(f.Value), "max-age")
		}
		return f.Name == "expires"
	}
	if slices.ContainsFunc(edit.Set, isLifetime) || slices.ContainsFunc(edit.Add, isLifetime) {
		return true
	}
	// A private file always has Cache-Control, so set_if_absent could not supply it.
	isCacheControl := func(f routetable.Field) bool { return f.Name == "cache-control" }
	return !isPrivate && slices.ContainsFunc(edit.SetIfAbsent, isCacheControl)
}

func (l labels) vary() string {
	switch {
	case l.isFallback:
		return "Accept, Accept-Encoding"
	case l.variesByEncoding:
		return "Accept-Encoding"
	}
	return ""
}

// appendField is like message.Append, but does not copy the name.
func appendField(fields []message.Field, name string, value []byte) []message.Field {
	return append(fields, message.Field{
		Name:  message.UnsafeBytes(name),
		Value: value,
		ID:    message.Identify(message.UnsafeBytes(name)),
	})
}

// appendText appends a header unless its value is empty.
func appendText(fields []message.Field, name, value string) []message.Field {
	if value == "" {
		return fields
	}
	return appendField(fields, name, message.UnsafeBytes(value))
}
