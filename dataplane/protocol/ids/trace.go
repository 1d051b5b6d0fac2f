package ids

import (
	"math/rand/v2"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// Trace is the W3C trace context of a request.
type Trace struct {
	ID        [32]byte // lower-case hex
	Parent    []byte   // span id of the caller, in hex; nil = none
	Span      uint64   // span id of the current attempt, as sent to the next hop; 0 = none was sent
	Sampled   bool
	Random    bool // the caller reports that the id is random (Trace Context, level 2)
	Continued bool // started by the client, so its tracestate is forwarded

	// ServerSpan is the ID of the request's own span. It is zero until a side request needs it.
	ServerSpan uint64
	isSide     bool
}

// ForSideRequest returns the context of a request that the node makes on behalf of t's request, such as a mirror's
// copy. A side request has no span of its own, so its parent is the server span. The result shares no memory with t.
func (t *Trace) ForSideRequest() Trace {
	if t.ServerSpan == 0 {
		t.ServerSpan = rand.Uint64() | 1
	}
	side := *t
	side.Parent = nil
	side.isSide = true
	return side
}

// isTraceparent reports whether p is a valid traceparent: version, trace id, parent id and flags.
func isTraceparent(p []byte) bool {
	if len(p) < 55 || p[2] != '-' || p[35] != '-' || p[52] != '-' {
		return false
	}
	version := p[:2]
	parent := p[36:52]
	flags := p[53:55]
	if !isLowerHex(version) || !isLowerHex(parent) || !isLowerHex(flags) {
		return false
	}
	// Only later versions may have more fields.
	endsProperly := len(p) == 55 || (string(version) != "00" && p[55] == '-')
	if string(version) == "ff" || !endsProperly {
		return false
	}
	return IsTraceID(p[3:35]) && !allZero(parent)
}

// Read continues the client's trace in t, which must be zero. If traceparent is missing or malformed, it starts a new
// trace (W3C Trace Context, section 3.2), which is sampled if its id is below a limit: see SampledBelow.
func (t *Trace) Read(traceparent []byte, below uint64) {
	if p := traceparent; len(p) > 0 && isTraceparent(p) {
		copy(t.ID[:], p[3:35])
		t.Parent = p[36:52]
		flags := canonical.Unhex(p[54])
		t.Sampled = flags&sampledFlag != 0
		t.Random = flags&randomFlag != 0
		t.Continued = true
		return
	}
	high := rand.Uint64()
	low := rand.Uint64() | 1 // the id is never all zero
	putHex(t.ID[:], uint32(high>>32))
	putHex(t.ID[8:], uint32(high))
	putHex(t.ID[16:], uint32(low>>32))
	putHex(t.ID[24:], uint32(low))
	t.Sampled = low>>1 < below
}

// SampledBelow returns the limit for the last 63 bits of the ids of sampled traces. OpenTelemetry's
// samplers use the same rule, so that all services make the same decision.
func SampledBelow(ratio float64) uint64 { return uint64(ratio * (1 << 63)) }

// AppendTraceparent appends the field's value for the next hop, with a new span id unless t is of a side request.
func (t *Trace) AppendTraceparent(dst []byte) []byte {
	t.Span = rand.Uint64() | 1
	if t.isSide {
		t.Span = t.ServerSpan
	}
	value := [...]byte{0: '0', 1: '0', 2: '-', 35: '-', 52: '-', 53: '0', 54: '0'}
	copy(value[3:], t.ID[:])
	putHex(value[36:], uint32(t.Span>>32))
	putHex(value[44:], uint32(t.Span))
	flags := &value[54]
	if t.Sampled {
		*flags |= sampledFlag
	}
	if t.Random {
		*flags |= randomFlag
	}
	return append(dst, value[:]...)
}

// The flags of a traceparent. All others are reserved and not forwarded.
const (
	sampledFlag = 1
	randomFlag  = 2
)

// IsTraceID reports whether id is a trace id in hex.
func IsTraceID(id []byte) bool { return len(id) == 32 && isLowerHex(id) && !allZero(id) }

func isLowerHex(b []byte) bool {
	for _, c := range b {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

func allZero(b []byte) bool {
	for _, c := range b {
		if c != '0' {
			return false
		}
	}
	return true
}
