package feature

import "github.com/meshgw/meshgw/dataplane/exchange"

// garbageFactor is how many times a feature's memory counts. The proxy reuses its buffers, whereas a feature
// leaves garbage, which takes room until it is collected.
const garbageFactor = 3

// Reserve counts n bytes that a feature is about to hold for x against the node's memory budget. If they
// do not fit at the request's priority, it returns false, and the feature should call RejectOutOfMemory.
// The bytes are given back when the request ends. Reserve is safe for concurrent use.
//
// The basic cost of a request covers a few KiB. Reserve whatever grows with the size of a body.
func Reserve(x *exchange.Exchange, n int) bool {
	return x.Memory.Take(garbageFactor*int64(n), x.Priority)
}

// ReserveResponse is like Reserve for a response whose body has the given length. If the bytes do not fit, it waits for
// up to three seconds while the node disconnects slow clients. Only the request's own goroutine may call it.
func ReserveResponse(x *exchange.Exchange, n int, length int64) bool {
	return x.ReserveResponse(garbageFactor*int64(n), length, nil)
}

// Release gives n reserved bytes back before the request ends.
func Release(x *exchange.Exchange, n int) { x.Memory.Add(-garbageFactor * int64(n)) }

// RejectOutOfMemory rejects x with 503 because a reservation has failed. It returns false.
func RejectOutOfMemory(x *exchange.Exchange) bool { return x.Result.Reject(exchange.OutOfMemory()) }
