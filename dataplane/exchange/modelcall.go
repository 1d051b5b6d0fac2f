package exchange

import "github.com/meshgw/meshgw/dataplane/protocol/llmusage"

// ScanCall reads the request as a call to a language model. The pieces are the result of HoldBody, or Buffered. The
// result is kept, so all callers see the same models, and each byte is scanned once.
func (x *Exchange) ScanCall(pieces [][]byte) *llmusage.Call {
	if x.call == nil {
		x.call = new(llmusage.Call)
	}
	x.call.Scan(pieces)
	return x.call
}
