package verdict_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
	v "github.com/meshgw/meshgw/failover/verdict"
)

func TestWhatAnEndingMeansForTheEndpointTheRegionAndTheLimit(t *testing.T) {
	t.Parallel()
	type o = v.Observation
	const (
		long = 3 * time.Second

		ok, unavailable, canceled  = failover.OK, failover.Unavailable, failover.Canceled
		timedOut, reset, stalled   = failover.TimedOut, failover.Reset, failover.Stalled
		abandoned, connectFailed   = failover.Abandoned, failover.ConnectFailed
		none, served, slow         = failover.ResultNone, failover.ResultServed, failover.ResultSlow
		failed, lateError, refused = failover.ResultError, failover.ResultLateError, failover.ResultRefused
		unanswered                 = failover.ResultUnanswered
	)
	pending := failover.Outcome{Answered: true, Later: true}
	for _, tt := range []struct {
		name     string
		seen     o
		endpoint failover.OutcomeKind
		region   failover.Result
		load     spill.Signal
	}{
		{"200", o{Status: 200}, ok, served, spill.Served},
		{"200 after a long wait", o{Status: 200, IsSentInFull: true, Waited: long}, ok, slow, spill.Served},
		{"200 for a long poll", o{Status: 200, IsSentInFull: true, Waited: long, IsLongPoll: true}, ok, served, spill.Served},
		{"200 during an upload", o{Status: 200, Waited: long}, ok, served, spill.Served},
		{"200 soon after a half-close", o{Status: 200, Client: v.HalfClosed}, ok, served, spill.Served},
		{"200 long after a half-close", o{Status: 200, Client: v.HalfClosed, Held: long}, ok, served, spill.Unanswered},
		{"404", o{Status: 404}, ok, served, spill.Served},
		{"429", o{Status: 429}, ok, served, spill.Unknown},
		{"500", o{Status: 500}, ok, failed, spill.Failed},
		{"502", o{Status: 502}, unavailable, failed, spill.Failed},
		{"503 with Retry-After", o{Status: 503, HasRetryAfter: true}, unavailable, refused, spill.Failed},
		{"gRPC INTERNAL", o{Status: 200, GRPCStatus: v.GRPCInternal}, ok, failed, spill.Failed},
		{"gRPC UNAVAILABLE", o{Status: 200, GRPCStatus: v.GRPCUnavailable}, unavailable, failed, spill.Failed},
		{"gRPC DEADLINE_EXCEEDED", o{Status: 200, GRPCStatus: v.GRPCOtherError}, ok, failed, spill.Failed},
		{"the same after the deadline", o{Status: 200, GRPCStatus: v.GRPCOtherError, Client: v.PastDeadline}, ok, none, spill.Unknown},

		{"502 from behind a gateway", o{Status: 502, IsViaGateway: true}, ok, failed, spill.Failed},
		{"an overloaded gateway", o{Ending: v.GatewayRefused, Status: 503, IsViaGateway: true}, ok, failed, spill.Unknown},
		{"a gateway without endpoints", o{Ending: v.GatewayLacksEndpoint, Status: 503, IsViaGateway: true}, unavailable, failed, spill.Unknown},
		{"a full region", o{Ending: v.RegionFull, Status: 503, IsViaGateway: true}, ok, none, spill.Unknown},

		{"the client leaves the queue soon", o{Ending: v.Withdrawn, Client: v.Gone}, ok, none, spill.Unknown},
		{"the client leaves the queue late", o{Ending: v.Withdrawn, Client: v.Gone, Held: long}, ok, none, spill.Unanswered},
		{"a full queue", o{Ending: v.QueueFull}, ok, refused, spill.Failed},
		{"a timeout in the queue", o{Ending: v.QueueTimedOut, Held: long}, ok, refused, spill.Unknown},
		{"the queue of an unhealthy endpoint", o{Ending: v.Dismissed}, ok, refused, spill.Unanswered},

		{"no connection", o{Ending: v.FailedUnsent, Cause: connectFailed}, connectFailed, refused, spill.Unknown},
		{"no local port", o{Ending: v.FailedUnsent, Cause: canceled}, canceled, none, spill.Unknown},
		{"a reset", o{Ending: v.FailedSent, Cause: reset}, reset, refused, spill.Failed},
		{"a timeout", o{Ending: v.FailedSent, Cause: timedOut}, timedOut, unanswered, spill.Unanswered},
		{"the timeout of a long poll", o{Ending: v.FailedSent, Cause: timedOut, IsLongPoll: true}, timedOut, none, spill.Unknown},
		{"a timeout during a pause", o{Ending: v.FailedSent, Cause: timedOut, WasPaused: true}, canceled, none, spill.Unknown},
		{"a short gRPC deadline", o{Ending: v.FailedSent, Cause: timedOut, MayBeSilent: true, Client: v.PastDeadline}, canceled, none, spill.Unknown},
		{
			"a long gRPC deadline",
			o{Ending: v.FailedSent, Cause: timedOut, MayBeSilent: true, Client: v.PastDeadline, ClientWaited: long},
			abandoned, unanswered, spill.Unanswered,
		},
		{"the client leaves soon", o{Ending: v.FailedSent, Cause: canceled, Client: v.Gone}, canceled, none, spill.Unknown},
		{"the client gives up", o{Ending: v.FailedSent, Cause: canceled, Client: v.Gone, ClientWaited: long}, abandoned, unanswered, spill.Unanswered},
		{
			"the client gives up on a gateway",
			o{Ending: v.FailedSent, Cause: canceled, Client: v.Gone, ClientWaited: long, IsViaGateway: true},
			canceled, unanswered, spill.Unanswered,
		},
		{
			"the client gives up a long poll",
			o{Ending: v.FailedSent, Cause: canceled, Client: v.Gone, ClientWaited: long, Held: long, IsLongPoll: true},
			canceled, none, spill.Unknown,
		},
		{"the client gives up an upload", o{Ending: v.FailedSent, Cause: canceled, Client: v.Gone, Held: long, IsUploading: true}, canceled, none, spill.Unknown},
		{"the endpoint stalls", o{Ending: v.FailedSent, Cause: stalled}, stalled, refused, spill.Unanswered},
		{"the region stalls", o{Ending: v.RegionStalled, Cause: stalled, IsViaGateway: true}, canceled, refused, spill.Unanswered},

		{"a complete body", o{Ending: v.BodyComplete, Status: 200}, ok, none, spill.Unknown},
		{"the body of a 502", o{Ending: v.BodyComplete, Status: 502, Head: failover.Outcome{Kind: unavailable}}, ok, none, spill.Unknown},
		{"UNAVAILABLE in trailers", o{Ending: v.BodyComplete, GRPCStatus: v.GRPCUnavailable, Head: pending}, unavailable, lateError, spill.Unknown},
		{"INTERNAL in trailers", o{Ending: v.BodyComplete, GRPCStatus: v.GRPCInternal, Head: pending}, ok, lateError, spill.Unknown},
		{"the same after a minute", o{Ending: v.BodyComplete, GRPCStatus: v.GRPCInternal, Head: pending, Waited: time.Minute}, ok, none, spill.Unknown},
		{"a cut body", o{Ending: v.BodyCut, Cause: reset}, reset, none, spill.Unknown},
		{"a body that a gateway cuts", o{Ending: v.BodyCut, Cause: reset, IsViaGateway: true}, canceled, none, spill.Unknown},
		{"a body that the deadline cuts", o{Ending: v.BodyCut, Cause: reset, Client: v.PastDeadline}, canceled, none, spill.Unknown},
		{"a body that the client cancels", o{Ending: v.BodyCanceled}, canceled, none, spill.Unknown},
	} {
		got := v.Of(&tt.seen, v.Usual{P90: 250 * time.Millisecond, Long: time.Second})
		if got.Endpoint.Kind != tt.endpoint || got.Region != tt.region || got.Load != tt.load {
			t.Errorf("%s: got %v, result %d and signal %d, want %v, %d and %d",
				tt.name, got.Endpoint.Kind, got.Region, got.Load, tt.endpoint, tt.region, tt.load)
		}
	}
}
