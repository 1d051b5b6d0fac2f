package verdict

import (
	"time"

	"github.com/meshgw/meshgw/failover"
)

// An Observation is all that is known about an attempt that has ended, or about the end of its response body.
type Observation struct {
	Ending Ending
	Cause  failover.OutcomeKind // what has broken an attempt that has failed, or a body that was cut
	Client ClientState

	Status        int
	GRPCStatus    GRPCStatus
	HasRetryAfter bool

	IsViaGateway bool
	IsLongPoll   bool // the request may wait for longer than the upstream's response timeout
	MayBeSilent  bool // the request is a gRPC call that only its client's deadline limits
	IsUploading  bool // the client is still sending the body
	IsSentInFull bool // the endpoint had the whole request before it responded
	WasPaused    bool // this process was paused during a failed attempt

	// Waited is the time from when the request was sent until the response head. For the end of a body, it is the
	// duration of the whole call.
	Waited time.Duration

	// ClientWaited is the time from when the request was sent until the client gave up. It is zero if the client has
	// not given up, or may itself have been the slow side.
	ClientWaited time.Duration

	// Held is how long the attempt has held its slot in the region's limit, without the pauses of this process.
	Held time.Duration

	// Head is the endpoint's verdict on the response head, for the end of a body.
	Head failover.Outcome
}

// An Ending is a way in which an attempt or a response body can end.
type Ending uint8

// The endings with a response head. In all but the first, a gateway says that no endpoint has got the request.
const (
	Responded            Ending = iota
	GatewayRefused              // the gateway is overloaded, or could not connect
	GatewayLacksEndpoint        // the gateway has no endpoint in service
	RegionFull                  // the gateway's region has no room for a moved request
)

// The endings before the attempt has begun at its endpoint.
const (
	Withdrawn     Ending = iota + RegionFull + 1 // the client has left, or the request must not be sent after all
	QueueFull                                    // too many requests wait for the endpoint
	QueueTimedOut                                // no connection became free in time
	Dismissed                                    // the endpoint became unhealthy while the request was in its queue
)

// The endings without a response head.
const (
	FailedUnsent  Ending = iota + Dismissed + 1 // the endpoint has processed no part of the request
	FailedSent                                  // the endpoint may have processed the request
	RegionStalled                               // no endpoint behind the gateway passes its health check
)

// The endings of a response body.
const (
	BodyComplete Ending = iota + RegionStalled + 1
	BodyCut             // the endpoint or its gateway has not sent the whole body
	BodyCanceled        // the client or this node has ended the response
)

// A ClientState says whether the client still wants the response.
type ClientState uint8

// The states of a client.
const (
	Waiting      ClientState = iota
	HalfClosed               // the client has closed its side of the connection, and may still be reading
	Gone                     // the client has disconnected
	PastDeadline             // the deadline of the gRPC call has passed
)

// A GRPCStatus is a class of gRPC statuses that have the same meaning here.
type GRPCStatus uint8

// The classes of gRPC statuses. The last three are server errors.
const (
	NotGRPC         GRPCStatus = iota
	GRPCPending                // the status will follow in the trailers
	GRPCServed                 // OK, or an error of the client
	GRPCThrottled              // RESOURCE_EXHAUSTED, which is like 429
	GRPCInternal               // INTERNAL, UNKNOWN and DATA_LOSS, which are like 500
	GRPCUnavailable            // UNAVAILABLE, which is like 503
	GRPCOtherError             // DEADLINE_EXCEEDED and UNIMPLEMENTED, which are like 501
)

// Usual is the usual latency of a route.
type Usual struct {
	P90  time.Duration
	Long time.Duration // a wait of this length is much longer than usual
}
