package headers

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// HasField reports whether one of fields is called name.
func HasField(fields []message.Field, name []byte) bool {
	return slices.ContainsFunc(fields, func(f message.Field) bool { return bytes.EqualFold(f.Name, name) })
}

// appendEditedFields appends the headers that edit sets and adds to a request.
func (h *Writer) appendEditedFields(b []byte, x *exchange.Exchange, edit *routetable.HeaderEdit) []byte {
	if edit == nil {
		return b
	}
	for _, fields := range [2][]routetable.Field{edit.Set, edit.Add} {
		for i := range fields {
			b = append(append(b, fields[i].Name...), ": "...)
			b = append(h.appendValue(b, x, &fields[i]), "\r\n"...)
		}
	}
	return b
}

// editResponse applies the rule's response_headers to fields, in place. What it sets and adds comes last.
func (h *Writer) editResponse(x *exchange.Exchange, fields []message.Field) []message.Field {
	edit := x.Route.ResponseHeaders.ForStatus(x.Result.Status)
	errorType, isError := typeOfError(fields, edit)
	kept := live.WithoutEdited(fields, edit)
	if x.Result.Status != 304 { // the headers of a 304 replace those that the client has stored
		kept = h.appendAbsent(kept, x, edit)
	}
	for _, added := range [2][]routetable.Field{edit.Set, edit.Add} {
		for i := range added {
			kept = append(kept, h.editedField(x, &added[i]))
		}
	}
	if isError {
		kept = append(slices.DeleteFunc(kept, isContentType), errorType)
	}
	return kept
}

// appendAbsent appends the headers of set_if_absent that fields lack, and that edit neither sets nor adds.
func (h *Writer) appendAbsent(
	fields []message.Field,
	x *exchange.Exchange,
	edit *routetable.HeaderEdit,
) []message.Field {
	for i := range edit.SetIfAbsent {
		f := &edit.SetIfAbsent[i]
		hasName := func(other routetable.Field) bool { return other.Name == f.Name }
		isSupplied := slices.ContainsFunc(edit.Set, hasName) || slices.ContainsFunc(edit.Add, hasName)
		if !isSupplied && !HasField(fields, message.UnsafeBytes(f.Name)) {
			fields = append(fields, h.editedField(x, f))
		}
	}
	return fields
}

// typeOfError returns the Content-Type in fields, if they belong to an error of a gateway and edit would relabel it. The
// route's type describes the content of the service, and not the body of the error.
func typeOfError(fields []message.Field, edit *routetable.HeaderEdit) (contentType message.Field, ok bool) {
	isType := func(f routetable.Field) bool { return f.Name == "content-type" }
	if !slices.ContainsFunc(edit.Set, isType) && !slices.ContainsFunc(edit.Add, isType) {
		return contentType, false
	}
	i := slices.IndexFunc(fields, isContentType)
	if i < 0 || !HasField(fields, []byte("x-meshgw-error")) {
		return contentType, false
	}
	return fields[i], true
}

func isContentType(f message.Field) bool { return message.EqualFold(f.Name, "content-type") }
