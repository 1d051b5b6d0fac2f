package failover

import "time"

// This file has the names with which version 0.3.0 guessed from past latencies whether an endpoint was frozen. They
// remain so that programs still compile. Most of them do nothing.

// SlowAfter was the time after which a request counted as slow.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
const SlowAfter = 500 * time.Millisecond

// MaxWorkloads was the number of endpoints in a WorkloadMessage.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
const MaxWorkloads = 16

// Pages remembers nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type Pages struct{}

// TakesMore returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Pages) TakesMore(time.Time) bool { return false }

// Observe does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Pages) Observe(uint64, PageTime) {}

// Expect returns MaybeSlow.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Pages) Expect(uint64) Expectation { return MaybeSlow }

// PageOf returns 0.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func PageOf(_, _, _ []byte) uint64 { return 0 }

// PageTime classified the latency of a response.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type PageTime uint8

// The values of PageTime.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
const (
	NoPageTime PageTime = iota
	QuickPage
	DoubtfulPage
	SlowPage
)

// Expectation was the predicted latency of a response.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type Expectation uint8

// The values of Expectation.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
const (
	MaybeSlow Expectation = iota
	Quick
	SurelyQuick
)

// Wait was the state of a request that waited for its response.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type Wait struct{}

// Await returns an empty Wait.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) Await(time.Time) Wait { return Wait{} }

// Look does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Wait) Look(time.Time, func() Expectation) {}

// IsSlow returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Wait) IsSlow() bool { return false }

// IsStuck returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Wait) IsStuck(time.Time) bool { return false }

// IsBehind returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Wait) IsBehind() bool { return false }

// End returns NoPageTime.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Wait) End(time.Time) PageTime { return NoPageTime }

// Record was the number of slow requests that an endpoint had carried.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type Record struct{ Carried, Filled int }

// Look returns r.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (r Record) Look(bool, int) Record { return r }

// Unanswered returns r.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (r Record) Unanswered(int) Record { return r }

// Frozen returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (Record) Frozen(Workload) bool { return false }

// Workload was what a node had in progress at an endpoint.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type Workload struct {
	Slow, Streams  int
	Newest, Passed time.Time
}

// Add returns w.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (w Workload) Add(Workload) Workload { return w }

// EndpointWorkload was the Workload at one address.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type EndpointWorkload struct {
	Address string
	Workload
}

// WorkloadMessage was the datagram in which nodes exchanged workloads.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
type WorkloadMessage struct {
	Node  string
	Asked []string
	Told  []EndpointWorkload
}

// AppendWorkloadMessage returns b.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func AppendWorkloadMessage(b []byte, _ time.Time, _ WorkloadMessage) []byte { return b }

// DecodeWorkloadMessage returns an empty message.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func DecodeWorkloadMessage(time.Time, []byte) (WorkloadMessage, error) { return WorkloadMessage{}, nil }

// Workload returns an empty Workload.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) Workload() Workload { return Workload{} }

// InDoubt returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) InDoubt(time.Time) bool { return false }

// TellWorkload does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) TellWorkload(time.Time, string, Workload) {}

// Look does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) Look(time.Time) {}

// BeginProbe does nothing.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) BeginProbe(time.Time) {}

// QuietFor returns 0.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) QuietFor(time.Time) time.Duration { return 0 }

// StallTimeout returns SlowAfter.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) StallTimeout(time.Time) time.Duration { return SlowAfter }

// Patience returns SlowAfter.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) Patience(time.Time) time.Duration { return SlowAfter }

// DetectFrozen returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Balancer) DetectFrozen(time.Time, bool) []*Endpoint { return nil }

// DetectStalls returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Balancer) DetectStalls(time.Time) []*Endpoint { return nil }

// Suspect returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Balancer) Suspect(time.Time) []*Endpoint { return nil }

// OpenUnresponsive returns nil.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Balancer) OpenUnresponsive(time.Time, bool) []*Endpoint { return nil }

// Silent returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Balancer) Silent(time.Time) bool { return false }
