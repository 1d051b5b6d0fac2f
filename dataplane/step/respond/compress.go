package respond

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/compress"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// compress compresses r if the rule has it, the client accepts it and nothing forbids it. A
// response without a body, to HEAD or with 304, gets the same headers as one with the body.
// compress reports whether the response depends on Accept-Encoding.
func (rs *Responder) compress(x *exchange.Exchange, r *exchange.Response) bool {
	if x.Route == nil || x.Route.Compress == nil {
		return false
	}
	rule := x.Route.Compress
	if r.Status == 304 {
		varies, compressed := compress.NotModified(rule, x.Fields, r.Fields)
		if compressed {
			editFields(x, r, compress.WeakenValidators)
			r.Length = message.UntilClose // the compressed length is unknown
		}
		return varies
	}
	if !compress.Compressible(rule, r.Status, r.Length, r.Fields) {
		return false
	}
	encoding := compress.ChooseEncoding(x.Fields, rule.Encodings)
	switch {
	case encoding == "", compress.ForbidsTransform(x.Fields):
		return true
	case x.IsHead():
		r.Length = message.UntilClose
	case !rs.encode(x, r, encoding):
		return true
	}
	editFields(x, r, func(fields []message.Field) []message.Field { return compress.SetEncoding(fields, encoding) })
	return true
}

// editFields changes the headers of r, except those that the rule's response_headers set or remove.
func editFields(x *exchange.Exchange, r *exchange.Response, change func([]message.Field) []message.Field) {
	edit := x.Route.ResponseHeaders.ForStatus(r.Status)
	if edit == nil {
		r.Fields = change(r.Fields)
		return
	}
	others := len(r.Fields) - len(edit.Set) - len(edit.Add) // editResponse has put those at the end
	ruled := slices.Clone(r.Fields[others:])
	r.Fields = append(live.WithoutEdited(change(r.Fields[:others:others]), edit), ruled...)
}

// encode compresses the body of r, and reports whether it could.
func (rs *Responder) encode(x *exchange.Exchange, r *exchange.Response, encoding string) bool {
	if !x.Memory.TakeOptional(compress.Cost(encoding) + int64(len(r.Body))) {
		return false
	}
	c, err := rs.compressors.Get(encoding)
	if err != nil {
		rs.Log.Error().Err(err).Str("encoding", encoding).Msg("response not compressed")
		return false
	}
	x.Result.Compressor = c
	if r.Stream != nil {
		c.Stream(r.Stream, r.Length < 0)
		r.Stream = c
		r.Length = message.Chunked
		return true
	}
	body, err := c.CompressAll(r.Body)
	if err != nil {
		rs.Log.Error().Err(err).Str("encoding", encoding).Msg("response not compressed")
		return false
	}
	r.Body = body
	r.Length = int64(len(body))
	x.Result.BytesOut = r.Length
	return true
}
