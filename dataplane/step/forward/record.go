package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
	"github.com/meshgw/meshgw/failover/verdict"
	"github.com/meshgw/meshgw/routetable"
)

// A record says how an attempt has ended. Circuit breakers, the verdicts on regions, the limit on moved requests, the
// retry rules and the log all read it.
type record struct {
	ending      ending
	hasResponse bool // x.Attempt.Response is valid, and x holds a slot and a connection
	endedAt     time.Time

	problem.Error // what the client gets if there is no response and no further attempt

	// These two start with the values of the ending. The circumstances can change them.
	retryReason routetable.RetryOn   // zero means that the attempt is never retried
	outcome     failover.OutcomeKind // what has broken an attempt without a response

	// unbegun says why the attempt has not begun at its endpoint. It is zero if the attempt has begun.
	unbegun verdict.Ending

	// The method judge sets these three.
	result failover.Result // for the verdict on the endpoint's region
	signal spill.Signal    // for the limit on moved requests
	held   time.Duration   // see verdict.Observation

	// unreachableRegion names a region whose gateway cannot reach the endpoints, so that no other gateway there is
	// tried. It is empty otherwise.
	unreachableRegion string
	otherAddress      *endpoint.Endpoint // set for the ending otherAddressReached
	fullEndpoint      *endpoint.Endpoint // set for the ending leftQueue
}

// An ending is a way in which an attempt can end.
type ending uint8

const (
	// The endings with a response.
	answered          ending = iota // the response is final
	errorStatus                     // an endpoint's status may be worth a retry
	remoteUnreachable               // a gateway has found no endpoint
	remoteOverloaded                // a gateway has no capacity for any request
	remoteFull                      // a gateway's region has no room for a moved request
	remoteTimedOut                  // the endpoints behind a gateway have not responded in time

	// The endings before anything is sent.
	notSent   // this node has given up, and the record has the reason
	dismissed // the endpoint became unhealthy while the request waited for a slot
	leftQueue // the request has left the queue of max_connections to look for another region
	otherAddressReached
	noLocalPort
	noDescriptor
	connectTimedOut
	dialOutlasted
	unreachable

	// The endings after a connection was open.
	brokenOff   // the client has left, or its body is invalid
	unprocessed // the endpoint has not begun to process the request
	crowdedOut  // the request is unprocessed because others have used up the connection
	otherProtocol
	responseTimedOut
	endpointStalled
	regionStalled // no endpoint behind the gateway passes its health check
	unexpectedUpgrade
	closedEarly
	invalidResponse
	headersTooLarge
)

// A meaning says what an ending means for the client, for retries, and for the circuit breaker.
type meaning struct {
	code        problem.Code
	status      int // zero means the status of the code
	detail      string
	retryReason routetable.RetryOn
	sent        bool // an endpoint may have processed part of the request
	outcome     failover.OutcomeKind
	exhausted   string // what this node has run out of, as the metrics name it
}

const (
	connectTimedOutDetail  = "No connection to the upstream was established in time."
	unreachableDetail      = "The upstream could not be reached."
	unprocessedDetail      = "The upstream refused to process the request."
	responseTimedOutDetail = "The upstream did not respond in time."
)

var meanings = [...]meaning{
	answered:          {sent: true, outcome: failover.OK},
	errorStatus:       {sent: true, outcome: failover.Unavailable},
	remoteUnreachable: {retryReason: routetable.RetryConnectFailure},
	remoteOverloaded:  {retryReason: routetable.RetryConnectFailure},
	remoteFull:        {},
	remoteTimedOut:    {retryReason: routetable.RetryStalled, sent: true, outcome: failover.TimedOut},
	notSent:           {outcome: failover.Canceled},
	leftQueue:         {outcome: failover.Canceled},
	dismissed:         {outcome: failover.Canceled},
	otherAddressReached: {
		code:        problem.ConnectFailure,
		detail:      unreachableDetail,
		retryReason: routetable.RetryConnectFailure,
		outcome:     failover.Canceled,
	},
	noLocalPort: {
		code:        problem.Overloaded,
		detail:      "The gateway has no free local port for a connection to the upstream.",
		retryReason: routetable.RetryConnectFailure,
		outcome:     failover.Canceled,
		exhausted:   "ports",
	},
	noDescriptor: {
		code:      problem.Overloaded,
		detail:    "The gateway is out of file descriptors or memory for upstream connections.",
		outcome:   failover.Canceled,
		exhausted: "descriptors",
	},
	connectTimedOut: {code: problem.UpstreamTimeout, detail: connectTimedOutDetail, outcome: failover.TimedOut},
	dialOutlasted: {
		code:        problem.UpstreamTimeout,
		detail:      connectTimedOutDetail,
		retryReason: routetable.RetryConnectFailure,
		outcome:     failover.ConnectFailed,
	},
	unreachable: {
		code:        problem.ConnectFailure,
		detail:      unreachableDetail,
		retryReason: routetable.RetryConnectFailure,
		outcome:     failover.ConnectFailed,
	},
	brokenOff:   {sent: true, outcome: failover.Canceled},
	unprocessed: {code: problem.UpstreamReset, status: 503, detail: unprocessedDetail, outcome: failover.Reset},
	crowdedOut:  {code: problem.UpstreamReset, status: 503, detail: unprocessedDetail, outcome: failover.Reset},
	otherProtocol: {
		code:        problem.UpstreamReset,
		detail:      "The upstream's response is in another protocol.",
		retryReason: routetable.RetryReset,
		sent:        true,
		outcome:     failover.Reset,
	},
	responseTimedOut: {
		code:        problem.UpstreamTimeout,
		detail:      responseTimedOutDetail,
		retryReason: routetable.RetryStalled,
		sent:        true,
		outcome:     failover.TimedOut,
	},
	endpointStalled: {
		code:        problem.UpstreamTimeout,
		detail:      responseTimedOutDetail,
		retryReason: routetable.RetryStalled,
		sent:        true,
		outcome:     failover.Stalled,
	},
	regionStalled: {
		code:        problem.UpstreamTimeout,
		detail:      responseTimedOutDetail,
		retryReason: routetable.RetryStalled,
		sent:        true,
		outcome:     failover.Stalled,
	},
	unexpectedUpgrade: {
		code:    problem.UpstreamReset,
		detail:  "The upstream switched to a protocol that the client did not ask for.",
		sent:    true,
		outcome: failover.Reset,
	},
	closedEarly: {
		code:        problem.UpstreamReset,
		detail:      "The upstream closed the connection before it responded.",
		retryReason: routetable.RetryReset,
		sent:        true,
		outcome:     failover.Reset,
	},
	invalidResponse: {
		code:    problem.UpstreamReset,
		detail:  "The upstream's response is not valid HTTP.",
		sent:    true,
		outcome: failover.Reset,
	},
	headersTooLarge: {
		code:    problem.UpstreamReset,
		detail:  "The upstream's response headers are larger than 64 KiB.",
		sent:    true,
		outcome: failover.Reset,
	},
}

// record returns the record of an attempt that has ended like e.
func (e ending) record() record {
	m := &meanings[e]
	return record{
		ending:      e,
		hasResponse: e < notSent,
		Error:       problem.Error{Code: m.code, Status: m.status, Detail: m.detail},
		retryReason: m.retryReason,
		outcome:     m.outcome,
	}
}

// because is like record, for the endings that have no error of their own.
func (e ending) because(reason problem.Error) record {
	r := e.record()
	r.Error = reason
	return r
}

// wasSent reports whether an endpoint may have processed part of the request.
func (r *record) wasSent() bool { return meanings[r.ending].sent }

// cause returns what has happened to the request. Unlike outcome, it does not depend on who is to blame.
func (r *record) cause() failover.OutcomeKind { return meanings[r.ending].outcome }

// wasUnprocessed reports whether the endpoint has said that it has not begun to process the request.
func (r *record) wasUnprocessed() bool { return r.ending == unprocessed || r.ending == crowdedOut }
