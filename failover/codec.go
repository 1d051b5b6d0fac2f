package failover

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Verdicts and Loads are sent as protobuf messages, which internal/state/formats/states.proto describes.

// ErrMalformed is returned for a message of another node that cannot be decoded. No
// part of it is used.
var ErrMalformed = protofields.ErrMalformed

// Limits for messages of other nodes.
const (
	maxItems  = 20_000
	maxText   = 2048
	maxReason = 256

	// MaxEncoded is the largest size of encoded Verdicts or Loads, in bytes.
	MaxEncoded = 1 << 20
)

func (v *Verdict) fields() protofields.Message {
	return protofields.Message{
		1: &v.Upstream,
		2: &v.URL,
		3: (*uint8)(&v.Check),
		4: &v.Open,
		5: &v.Since,
		6: &v.Reason,
		7: &v.Address,
	}
}

func (l *Load) fields() protofields.Message {
	return protofields.Message{
		1: &l.Upstream, 2: &l.Headroom, 3: &l.Foreign, 4: &l.Demand, 5: &l.Wanted,
		6: (*uint8)(&l.Level.Basis), 7: (*uint8)(&l.Level.Fault),
		8: &l.Level.Unhealthy, 9: &l.Level.Unusable, 10: &l.Level.Delayed, 11: &l.Level.Withheld,
		12: &l.Questioned, 14: &l.IsHurt, 15: (*uint64)(&l.MovesTo),
	}
}

// AppendVerdicts appends the encoding of v to b. Verdicts beyond MaxEncoded are left
// out.
func AppendVerdicts(b []byte, v Verdicts) []byte {
	var x Verdict
	fields := x.fields()
	return appendReport(b, v.Incarnation, v.Region, len(v.Verdicts), func(i int, item []byte) []byte {
		x = v.Verdicts[i]
		x.Check = min(x.Check, CheckDown)
		x.Reason = x.Reason[:min(len(x.Reason), maxReason)]
		return fields.Append(item, maxText)
	})
}

// AppendLoads appends the encoding of l to b, with rates as float32. Loads beyond
// MaxEncoded are left out.
func AppendLoads(b []byte, l Loads) []byte {
	var x Load
	fields := x.fields()
	return appendReport(b, l.Incarnation, l.Region, len(l.Loads), func(i int, item []byte) []byte {
		x = l.Loads[i]
		return fields.Append(item, maxText)
	})
}

func appendReport(
	b []byte,
	incarnation uint32,
	region string,
	items int,
	encode func(i int, item []byte) []byte,
) []byte {
	const itemHead = 5 // the most that precedes an item: tag and length, in bytes
	b = protofields.Message{1: &incarnation, 2: &region}.Append(b, maxText)
	var item []byte
	for i := range min(items, maxItems) {
		item = encode(i, item[:0])
		if len(b)+len(item)+itemHead > MaxEncoded {
			break
		}
		b = protowire.AppendBytes(protowire.AppendTag(b, 3, protowire.BytesType), item)
	}
	return b
}

// DecodeVerdicts decodes the output of AppendVerdicts. The error is ErrMalformed, also
// if a limit is exceeded.
func DecodeVerdicts(b []byte) (v Verdicts, err error) {
	if v.Incarnation, v.Region, v.Verdicts, err = decodeReport(b, (*Verdict).fields); err != nil {
		return Verdicts{}, fmt.Errorf("decode verdicts: %w", err)
	}
	for _, x := range v.Verdicts {
		if x.Check > CheckDown {
			return Verdicts{}, fmt.Errorf("decode verdicts: result %d of a check: %w", x.Check, ErrMalformed)
		}
	}
	return v, nil
}

// DecodeLoads decodes the output of AppendLoads. The error is ErrMalformed, also if a
// limit is exceeded or a rate is negative or not finite.
func DecodeLoads(b []byte) (l Loads, err error) {
	if l.Incarnation, l.Region, l.Loads, err = decodeReport(b, (*Load).fields); err != nil {
		return Loads{}, fmt.Errorf("decode loads: %w", err)
	}
	return l, nil
}

func decodeReport[T any](
	b []byte,
	fieldsOf func(*T) protofields.Message,
) (incarnation uint32, region string, items []T, err error) {
	var item T
	head := protofields.Message{1: &incarnation, 2: &region}
	fields := fieldsOf(&item)
	for f, err := range protofields.All(b) {
		switch {
		case err != nil:
		case f.Num != 3:
			err = head.Set(f, maxText)
		case len(items) == maxItems || f.Type != protowire.BytesType:
			err = ErrMalformed
		default:
			item = *new(T)
			err = fields.Read(f.Bytes, maxText)
			items = append(items, item)
		}
		if err != nil {
			return 0, "", nil, err
		}
	}
	return incarnation, region, items, nil
}
