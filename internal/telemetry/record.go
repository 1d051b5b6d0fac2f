package telemetry

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"time"
)

// Record describes one request on one node. It has many fields: one for each fact that the access
// log, traces and meshgw trace show.
type Record struct {
	Start     time.Time
	RequestID []byte
	TraceID   []byte
	Protocol  string // HTTP/1.1, HTTP/2
	Listener  string
	Method    []byte
	Host      []byte
	Path      []byte // without the query; a Ring keeps the first maxPath bytes
	Client    netip.Addr

	FromNode   []byte // gateway that forwarded the request to this node; empty = it came from a client
	FromRegion []byte
	Route      []byte
	Version    uint64 // the version of the route table
	OnTrial    bool   // served by a route table on trial, beside the one of Version
	Tenant     string
	Priority   string
	Limit      string // the limit that rejected or delayed it; empty = none
	Upstream   string
	Cache      string // what the route's cache has done, such as hit; empty if no cache has seen the request
	Attempts   []Attempt

	Status     int           // 0 = no response was sent
	Error      string        // error code of the gateway, as in x-meshgw-error, or client_gone or access_ended
	Detail     string        // the error in a sentence
	GRPCStatus string        // for gRPC calls, such as UNAVAILABLE; empty = unknown, or no gRPC call
	In, Out    int64         // bytes of the bodies
	Took       time.Duration // from the first byte of the request to the last byte of the response
	LimitWait  time.Duration // the part of Took that the request has waited for the home nodes of limits

	// Only for spans; a Ring does not keep them.
	ParentID  []byte // parent span of the caller in hex; empty = none
	Secure    bool   // the client used TLS
	Authority []byte // host and port as the client sent them
	Query     []byte // as sent by the client, so it may contain secrets
	Target    []byte // path and query that the last endpoint got

	// Failed is set for a server error, an incomplete response, or a client that has given up waiting. It is not set if
	// the configuration asks for the response, or if the client is at fault.
	Failed bool

	SpanID uint64 // the span ID that side requests got as their parent; zero if there were none

	KeyName    string // the name of the tenant's stored API key; empty if the request has no such key
	KeyExpired bool   // the request was rejected because that key has expired
}

// Clone returns a copy of r that shares no memory with it.
func (r *Record) Clone() *Record {
	c := *r
	parts := [...]*[]byte{
		&c.RequestID, &c.TraceID, &c.Method, &c.Host, &c.Path, &c.FromNode,
		&c.FromRegion, &c.Route, &c.ParentID, &c.Authority, &c.Query, &c.Target,
	}
	size := 0
	for _, part := range parts {
		size += len(*part)
	}
	all := make([]byte, 0, size)
	for _, part := range parts {
		if *part != nil {
			all = append(all, *part...)
			*part = slices.Clip(all[len(all)-len(*part):])
		}
	}
	c.Attempts = slices.Clone(c.Attempts)
	return &c
}

// Attempt is one attempt to send the request to an endpoint or to a gateway of another
// region.
type Attempt struct {
	Endpoint string // URL; mesh://NODE is a gateway
	Region   string
	Outcome  string // ok, connect_failure, reset, timeout, unavailable, stalled, canceled, pending_full
	// Status is the response status. It is zero if there was no response.
	Status int
	After  time.Duration // from Start to the start of the attempt
	// Took is the time until the response header or the failure.
	Took time.Duration

	SpanID uint64 // span id that the endpoint got; 0 = none. A Ring does not keep it
}

// Bounds of a stored record.
const (
	maxPath     = 512
	maxAttempts = 16
)

// Bits of the encoded Version.
const (
	onTrial    = 1 << 62
	hasFailed  = 1 << 61
	keyExpired = 1 << 60
)

// append encodes r. Only this process reads the result.
func (r *Record) append(b []byte) []byte {
	version := r.Version
	if r.OnTrial {
		version |= onTrial
	}
	if r.Failed {
		version |= hasFailed
	}
	if r.KeyExpired {
		version |= keyExpired
	}
	b = appendNumbers(b, r.Start.UnixNano(), int64(version), int64(r.Status), r.In, r.Out, int64(r.Took))
	b = appendText(b, r.RequestID)
	b = appendText(b, r.TraceID)
	b = appendText(b, r.Method)
	b = appendText(b, r.Host)
	b = appendText(b, r.Path[:min(len(r.Path), maxPath)])
	b = appendText(b, r.Route)
	b = appendText(b, r.Protocol)
	b = appendText(b, r.Listener)
	b = appendText(b, r.Priority)
	b = appendText(b, r.Upstream)
	b = r.appendRare(b)
	client := r.Client.As16()
	b = append(b, client[:]...)
	attempts := r.Attempts[:min(len(r.Attempts), maxAttempts)]
	b = append(b, byte(len(attempts)))
	for i := range attempts {
		a := &attempts[i]
		b = appendText(b, a.Endpoint)
		b = appendText(b, a.Region)
		b = appendText(b, a.Outcome)
		b = appendNumbers(b, int64(a.Status), int64(a.After), int64(a.Took))
	}
	return b
}

// appendRare appends the fields that most requests do not have, after a byte that says whether there
// are any.
func (r *Record) appendRare(b []byte) []byte {
	size := len(r.FromNode) + len(r.FromRegion) + len(r.Tenant) + len(r.Limit) +
		len(r.Error) + len(r.Detail) + len(r.GRPCStatus) + len(r.Cache) + len(r.KeyName)
	if size == 0 && r.LimitWait == 0 {
		return append(b, 0)
	}
	b = appendText(append(b, 1), r.FromNode)
	b = appendText(b, r.FromRegion)
	b = appendText(b, r.Tenant)
	b = appendText(b, r.Limit)
	b = appendText(b, r.Error)
	b = appendText(b, r.Detail)
	b = appendText(b, r.Cache)
	b = appendText(b, r.GRPCStatus)
	b = appendText(b, r.KeyName)
	return appendNumbers(b, int64(r.LimitWait))
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// appendText appends text after its length.
func appendText[T string | []byte](b []byte, text T) []byte {
	if len(text) < 1<<7 { // nearly all are
		return append(append(b, byte(len(text))), text...)
	}
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

var errDamaged = errors.New("damaged record")

// reader decodes the parts of a record. After an error it only returns zeros.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) number() int64 {
	b := r.take(8)
	if b == nil {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b))
}

func (r *reader) take(size uint64) []byte {
	if size > uint64(len(r.rest)) {
		r.bad = true
		r.rest = nil
		return nil
	}
	part := r.rest[:size]
	r.rest = r.rest[size:]
	return part
}

func (r *reader) bytes() []byte { return append([]byte(nil), r.part()...) }

// part returns the next text, which is only valid as long as the encoded record.
func (r *reader) part() []byte {
	size, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.bad = true
		r.rest = nil
		return nil
	}
	r.rest = r.rest[n:]
	return r.take(size)
}

func (r *reader) text() string { return string(r.bytes()) }

// startOf returns the Start of an encoded record without decoding the rest.
func startOf(b []byte) int64 { return int64(binary.LittleEndian.Uint64(b)) }

// decode decodes the result of append.
func decode(b []byte) (Record, error) {
	from := reader{rest: b}
	var r Record
	r.Start = time.Unix(0, from.number()).UTC()
	r.Version = uint64(from.number())
	r.Status = int(from.number())
	r.OnTrial = r.Version&onTrial != 0
	r.Failed = r.Version&hasFailed != 0
	r.KeyExpired = r.Version&keyExpired != 0
	r.Version &^= onTrial | hasFailed | keyExpired
	r.In = from.number()
	r.Out = from.number()
	r.Took = time.Duration(from.number())
	for _, part := range [...]*[]byte{&r.RequestID, &r.TraceID, &r.Method, &r.Host, &r.Path, &r.Route} {
		*part = from.bytes()
	}
	for _, part := range [...]*string{&r.Protocol, &r.Listener, &r.Priority, &r.Upstream} {
		*part = from.text()
	}
	if rare := from.take(1); rare != nil && rare[0] != 0 {
		r.FromNode = from.bytes()
		r.FromRegion = from.bytes()
		for _, part := range [...]*string{&r.Tenant, &r.Limit, &r.Error, &r.Detail, &r.Cache, &r.GRPCStatus, &r.KeyName} {
			*part = from.text()
		}
		r.LimitWait = time.Duration(from.number())
	}
	if address := from.take(16); address != nil {
		r.Client = netip.AddrFrom16([16]byte(address)).Unmap()
	}
	count := from.take(1)
	if from.bad {
		return Record{}, errDamaged
	}
	for range count[0] {
		a := Attempt{Endpoint: from.text(), Region: from.text(), Outcome: from.text()}
		a.Status = int(from.number())
		a.After = time.Duration(from.number())
		a.Took = time.Duration(from.number())
		r.Attempts = append(r.Attempts, a)
	}
	if from.bad {
		return Record{}, errDamaged
	}
	return r, nil
}
