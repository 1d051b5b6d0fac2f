package gather

import (
	"errors"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
)

var errOutOfMemory = errors.New("the part does not fit into the memory budget")

// keep appends a piece to the body, and reports whether the memory budget of the request x had room for it.
// length is the size of the whole body, or negative if that is unknown.
func (r *Response) keep(x *exchange.Exchange, piece []byte, length int64) bool {
	if need := len(r.Body) + len(piece); need > r.reserved {
		size := max(need, min(max(2*r.reserved, int(min(length, maxPart))), maxPart))
		if !feature.Reserve(x, size-r.reserved) {
			return false
		}
		r.Body = append(make([]byte, 0, size), r.Body...)
		r.reserved = size
	}
	r.Body = append(r.Body, piece...)
	return true
}

// assemble returns the object with all responses, and frees their bodies. It returns false if it has
// rejected the request for lack of memory.
func assemble(x *exchange.Exchange, responses []Response) ([]byte, bool) {
	const framing = 64 // bytes around the name and the body of a part
	size := 0
	largest := 0
	for i := range responses {
		size += framing + len(responses[i].Name) + len(responses[i].Body)
		largest = max(largest, len(responses[i].Body))
	}
	reserved := size + 2*largest // a text is copied twice while it is escaped
	if !feature.Reserve(x, reserved) {
		return nil, feature.RejectOutOfMemory(x)
	}
	object := AppendObject(make([]byte, 0, size), responses)
	for i := range responses {
		reserved += responses[i].reserved
		responses[i].Body = nil
	}
	if cap(object) <= reserved {
		feature.Release(x, reserved-cap(object))
	} else if !feature.Reserve(x, cap(object)-reserved) { // escaping can make a text six times as long
		return nil, feature.RejectOutOfMemory(x)
	}
	return object, true
}
