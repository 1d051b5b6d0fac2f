package forward

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// markIfAbandoned records whether the client has given up on its upstream, after a wait has ended without a response.
// It judges the whole request and not an attempt, so queues, connecting, earlier attempts and other regions count as
// waiting. It must be called before the upload is stopped.
func markIfAbandoned(x *exchange.Exchange) {
	wait := waitAfterSending
	if x.Attempt.Upload == nil {
		wait = waitUntilGivingUp
	}
	x.Attempt.Abandoned = x.Target.Latency.FarExceeded(wait(x, x.Attempt.FirstPick, time.Now())) && !mayBeLongPoll(x)
}

// waitAfterSending is like waitUntilGivingUp, but leaves out the time in which the client was sending the body. It is
// zero if the client was still sending, and for a gRPC call without a deadline, which may be silent for long.
func waitAfterSending(x *exchange.Exchange, begun, now time.Time) time.Duration {
	since, isWaiting := waitingSince(x, begun)
	if !isWaiting && x.Attempt.Upload != nil && x.GRPCDeadline.IsZero() {
		since, isWaiting = x.Attempt.Upload.BlockedSince() // a hung endpoint does not read a large body
	}
	if x.GRPCDeadline.IsZero() && (!isWaiting || x.GRPC) {
		return 0
	}
	return waitUntilGivingUp(x, since, now)
}

// waitUntilGivingUp returns how long after since the client has left, or its gRPC deadline has passed. It is zero if
// the client still waits.
func waitUntilGivingUp(x *exchange.Exchange, since, now time.Time) time.Duration {
	if x.IsPastGRPCDeadline(now) {
		return x.GRPCDeadline.Sub(since)
	}
	if hasLeft, at := x.Disconnect.CloseTime(); hasLeft {
		return at.Sub(since)
	}
	return 0
}

// waitingSince returns when the attempt that began at begun had sent the whole request. Until then, the client itself
// may be the slow side. If the body has not been sent completely, it returns begun and false.
func waitingSince(x *exchange.Exchange, begun time.Time) (since time.Time, isSent bool) {
	upload := x.Attempt.Upload
	if upload == nil {
		return begun, x.Body == nil
	}
	select {
	case <-upload.Done:
	default:
		return begun, false
	}
	if upload.Complete && upload.EndedAt.After(begun) {
		return upload.EndedAt, true
	}
	return begun, upload.Complete
}

// clientHash identifies the client by its address, or with IPv6 by its /64 network.
func clientHash(client netip.Addr) uint64 {
	ip := client.As16()
	if client.Is4() || client.Is4In6() {
		return uint64(binary.BigEndian.Uint32(ip[12:]))
	}
	return binary.BigEndian.Uint64(ip[:8])
}
