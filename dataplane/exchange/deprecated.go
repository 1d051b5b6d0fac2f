package exchange

import "time"

// HasUnreadBody reports whether the client may still send data that nobody will read: the rest of a
// body, or what follows a malformed request.
//
// Deprecated: whatever the client still sends is read before its connection is closed.
func (x *Exchange) HasUnreadBody(closeAfter bool) bool {
	hasBodyLeft := x.Body != nil && (x.Attempt.Upload == nil || x.Attempt.IsUploading())
	return hasBodyLeft || (x.Result.Problem != nil && closeAfter)
}

// HadShortGRPCDeadline reports whether the deadline of the call passed within a second of the attempt's start.
//
// Deprecated: no deadline of a client counts against an endpoint any more. Use IsPastGRPCDeadline.
func (x *Exchange) HadShortGRPCDeadline(now time.Time) bool {
	return x.IsPastGRPCDeadline(now) && x.Attempt.Duration < time.Second
}

// MayHaveWaited reports whether more than microseconds may have passed since Start.
//
// Deprecated: It is always true, because a client can send any part of a request slowly.
func (x *Exchange) MayHaveWaited() bool { return true }
