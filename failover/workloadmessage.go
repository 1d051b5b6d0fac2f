package failover

import (
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/protofields"
)

// WorkloadMessage is a datagram by which a node asks others for their Workload at endpoints, or tells its own.
type WorkloadMessage struct {
	Node  string   // the sender
	Asked []string // host:port of endpoints
	Told  []EndpointWorkload
}

// EndpointWorkload is the Workload at the endpoint with that host:port.
type EndpointWorkload struct {
	Address string
	Workload
}

// MaxWorkloads is how many endpoints fit in a datagram.
const MaxWorkloads = 16

// AppendWorkloadMessage appends the encoding of m to b, as a protobuf message:
//
//	1 node string, 2 repeated asked string, 3 repeated message: 1 address string, 2 slow varint, 3 streams varint,
//	4 newest, 5 passed: varints, in ms before now, plus one
//
// Times are told by their age, since clocks differ.
func AppendWorkloadMessage(b []byte, now time.Time, m WorkloadMessage) []byte {
	b = protofields.Message{1: &m.Node}.Append(b, maxText)
	for _, address := range m.Asked {
		b = protofields.Message{2: &address}.Append(b, maxText)
	}
	for _, told := range m.Told {
		newest, passed := ageOf(now, told.Newest), ageOf(now, told.Passed)
		item := told.fields(&newest, &passed).Append(nil, maxText)
		b = protowire.AppendBytes(protowire.AppendTag(b, 3, protowire.BytesType), item)
	}
	return b
}

func (w *EndpointWorkload) fields(newest, passed *int) protofields.Message {
	return protofields.Message{1: &w.Address, 2: &w.Slow, 3: &w.Streams, 4: newest, 5: passed}
}

// ageOf returns the milliseconds since then, plus one; 0 if then is zero.
func ageOf(now, then time.Time) int {
	if then.IsZero() {
		return 0
	}
	return int(min(max(0, now.Sub(then).Milliseconds()), math.MaxInt32-1)) + 1
}

// timeOf undoes ageOf.
func timeOf(now time.Time, age int) time.Time {
	if age == 0 {
		return time.Time{}
	}
	return now.Add(-time.Duration(age-1) * time.Millisecond)
}

// DecodeWorkloadMessage decodes a message that has arrived at now. The error is ErrMalformed.
func DecodeWorkloadMessage(now time.Time, b []byte) (m WorkloadMessage, err error) {
	for f, err := range protofields.All(b) {
		if err != nil {
			return WorkloadMessage{}, fmt.Errorf("decode workloads: %w", err)
		}
		switch f.Num {
		case 1:
			err = protofields.Message{1: &m.Node}.Set(f, maxText)
		case 2:
			var address string
			err = protofields.Message{2: &address}.Set(f, maxText)
			m.Asked = append(m.Asked, address)
		case 3:
			var told EndpointWorkload
			told, err = decodeWorkload(now, f)
			m.Told = append(m.Told, told)
		}
		if err != nil || len(m.Asked)+len(m.Told) > MaxWorkloads {
			return WorkloadMessage{}, fmt.Errorf("decode workloads: %w", ErrMalformed)
		}
	}
	return m, nil
}

func decodeWorkload(now time.Time, message protofields.Field) (w EndpointWorkload, err error) {
	if message.Type != protowire.BytesType {
		return w, ErrMalformed
	}
	var newest, passed int
	err = w.fields(&newest, &passed).Read(message.Bytes, maxText)
	w.Newest, w.Passed = timeOf(now, newest), timeOf(now, passed)
	return w, err
}
