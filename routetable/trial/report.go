package trial

import (
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
)

// Report is what a node tells the home of a trial, each second, in one datagram.
type Report struct {
	Trial uint64 // hash of Trial.Ref
	Node  uint64 // hash of the node's id
	Share Share  // the step that the counts are of
	Counts
}

// MaxReport limits an encoded report in bytes.
const MaxReport = 1300

// HashRef returns the hash by which a Report names a trial or a node.
func HashRef(text string) uint64 { return xxhash.Sum64String(text) }

// reportFormat is the first byte of a report. Another one is of a format that this version does
// not know.
const reportFormat = 1

// Encode encodes r in at most MaxReport bytes. Examples that do not fit are left out.
func (r *Report) Encode() []byte {
	var b []byte
	// The counts are halved only after billions of requests. Their ratios stay the same.
	for halved := 0; ; halved++ {
		b = append(make([]byte, 0, MaxReport), reportFormat)
		b = binary.LittleEndian.AppendUint64(b, r.Trial)
		b = binary.LittleEndian.AppendUint64(b, r.Node)
		b = binary.AppendUvarint(b, uint64(r.Share))
		for _, c := range r.Buckets {
			for _, n := range [...]uint64{c.Requests, c.Failed, c.Refused, c.Latency} {
				b = binary.AppendUvarint(b, n>>halved)
			}
		}
		if len(b) <= MaxReport {
			break
		}
	}
	for _, e := range r.Examples {
		with := binary.AppendUvarint(b, e.Count)
		for _, text := range [...]string{string(e.Outcome), e.Route, e.Error, e.RequestID} {
			with = append(binary.AppendUvarint(with, uint64(len(text))), text...)
		}
		if len(with) <= MaxReport {
			b = with
		}
	}
	return b
}

var errReport = errors.New("malformed report")

// DecodeReport decodes the result of Encode.
func DecodeReport(b []byte) (r Report, err error) {
	if len(b) < 17 || b[0] != reportFormat {
		return r, errReport
	}
	r.Trial = binary.LittleEndian.Uint64(b[1:])
	r.Node = binary.LittleEndian.Uint64(b[9:])
	in := reader{rest: b[17:]}
	r.Share = Share(in.number())
	for i := range r.Buckets {
		c := &r.Buckets[i]
		c.Requests = in.number()
		c.Failed = in.number()
		c.Refused = in.number()
		c.Latency = in.number()
		if c.Failed > c.Requests || c.Refused > c.Requests {
			return Report{}, errReport
		}
	}
	for len(in.rest) > 0 && !in.bad {
		e := Example{Count: in.number()}
		e.Outcome = Outcome(in.text())
		e.Route = in.text()
		e.Error = in.text()
		e.RequestID = in.text()
		r.Examples = append(r.Examples, e)
	}
	if in.bad {
		return Report{}, errReport
	}
	return r, nil
}

// reader decodes the parts of a report. After an error it only returns zeros.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.bad = true
		r.rest = nil
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) text() string {
	size := r.number()
	if size > uint64(len(r.rest)) {
		r.bad = true
		r.rest = nil
		return ""
	}
	text := string(r.rest[:size])
	r.rest = r.rest[size:]
	return text
}
