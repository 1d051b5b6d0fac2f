package link

import (
	"bytes"
	"errors"
	"net/netip"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/ids"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// Name is the name of the header.
const Name = "x-meshgw-link"

// FullName is the name of the header with which a gateway marks its error if its region has no room for a moved request.
const FullName = "x-meshgw-full"

// Header is what the forwarding gateway reports about a request. Parse does not copy its bytes.
type Header struct {
	Hop          int // how many gateways have forwarded the request
	Node, Region []byte
	Upstream     []byte
	Endpoints    uint64 // live.Upstream.Digest for the receiver's region; zero if it has no endpoints there
	Route        []byte
	Tenant       []byte // empty = unknown
	Version      uint64 // the version of the sender's table
	Priority     failover.Priority
	Attempt      int
	Claim        spill.Claim   // zero unless the request is moved
	Deadline     time.Duration // 0 = none
	Client       netip.Addr
	Trial        []byte // trial.Trial.Ref of the table on trial that serves the request; empty = the table in use
	Trace        []byte // trace id in hex if there is no traceparent; else empty

	// What chooses the endpoint, in case the route's rewrites have changed or removed its source in the request.
	Hash    uint64 // the key for consistent_hash, or zero
	Session []byte // the value of the sticky cookie, or empty

	TCP         bool           // the request asks for a connection to a TCP upstream
	ClientPort  uint16         // only for TCP
	Destination netip.AddrPort // the address that the client has connected to; only for TCP
}

// TCPUpgrade is the value of Upgrade in the request for a connection to a TCP upstream.
const TCPUpgrade = "meshgw-tcp"

// tcpPrefix comes before the name of a TCP upstream. No name has a colon, so the receiver cannot mistake it for an
// HTTP upstream that once had the name.
const tcpPrefix = "tcp:"

var errHeader = errors.New("malformed x-meshgw-link header")

// MaxDeadline is the longest deadline that is accepted, so that none overflows.
const MaxDeadline = 24 * time.Hour

// Append appends the value of the header.
func (l *Header) Append(b []byte) []byte {
	b = strconv.AppendInt(append(b, "hop="...), int64(l.Hop), 10)
	b = append(append(b, ";node="...), l.Node...)
	b = append(append(b, ";region="...), l.Region...)
	b = append(b, ";upstream="...)
	if l.TCP {
		b = append(b, tcpPrefix...)
	}
	b = append(b, l.Upstream...)
	b = append(append(b, ";route="...), l.Route...)
	if len(l.Tenant) > 0 {
		b = append(append(b, ";tenant="...), l.Tenant...)
	}
	b = strconv.AppendUint(append(b, ";version="...), l.Version, 10)
	b = append(append(b, ";priority="...), l.Priority.String()...)
	b = strconv.AppendInt(append(b, ";attempt="...), int64(l.Attempt), 10)
	b = appendClaim(b, l.Claim)
	if l.Deadline > 0 {
		b = strconv.AppendInt(append(b, ";deadline="...), max(1, l.Deadline.Milliseconds()), 10)
	}
	if l.Client.IsValid() {
		b = l.Client.AppendTo(append(b, ";client="...))
	}
	if l.Destination.IsValid() {
		b = strconv.AppendUint(append(b, ";port="...), uint64(l.ClientPort), 10)
		b = l.Destination.AppendTo(append(b, ";to="...))
	}
	if len(l.Trial) > 0 {
		b = append(append(b, ";trial="...), l.Trial...)
	}
	if len(l.Trace) > 0 {
		b = append(append(b, ";trace="...), l.Trace...)
	}
	if l.Endpoints != 0 {
		b = strconv.AppendUint(append(b, ";endpoints="...), l.Endpoints, 10)
	}
	if l.Hash != 0 {
		b = strconv.AppendUint(append(b, ";hash="...), l.Hash, 10)
	}
	if len(l.Session) > 0 {
		b = append(append(b, ";session="...), l.Session...)
	}
	return b
}

func appendClaim(b []byte, c spill.Claim) []byte {
	if c.Rank == spill.Own {
		return b
	}
	key := ";moved="
	if c.IsReturning {
		key = ";returning="
	}
	b = strconv.AppendInt(append(b, key...), int64(c.Rank), 10)
	return strconv.AppendInt(append(b, ";wait="...), c.Wait().Milliseconds(), 10)
}

// Parse parses the value of the header. hop, node, region and upstream are required. A moved request may wait
// for as long as any request, unless the header names a shorter wait.
func Parse(value []byte) (Header, error) {
	l := Header{Priority: failover.Normal, Claim: spill.Claim{}.WithWait(spill.LongestWait)}
	for part := range bytes.SplitSeq(value, []byte{';'}) {
		key, text := message.CutByte(part, '=')
		if err := l.set(string(key), text); err != nil {
			return Header{}, err
		}
	}
	lacksName := len(l.Node) == 0 || len(l.Region) == 0 || len(l.Upstream) == 0
	if l.Hop < 1 || lacksName {
		return Header{}, errHeader
	}
	if l.Claim.Rank == spill.Own {
		l.Claim = spill.Claim{}
	}
	return l, nil
}

func (l *Header) set(key string, text []byte) (err error) {
	number := func(most int64) int64 {
		n, bad := message.ParseLength(text)
		if bad != nil || n > most {
			err = errHeader
		}
		return n
	}
	switch key {
	case "hop":
		l.Hop = int(number(1 << 10))
	case "node":
		l.Node = text
	case "region":
		l.Region = text
	case "upstream":
		l.Upstream, l.TCP = bytes.CutPrefix(text, []byte(tcpPrefix))
	case "port":
		l.ClientPort = uint16(number(1<<16 - 1))
	case "to":
		l.Destination, err = netip.ParseAddrPort(string(text))
	case "route":
		l.Route = text
	case "tenant":
		l.Tenant = text
	case "version":
		l.Version = uint64(number(1 << 62))
	case "attempt":
		l.Attempt = int(number(1 << 10))
	case "moved", "returning":
		l.Claim.Rank = spill.Rank(number(int64(spill.Probe)))
		l.Claim.IsReturning = key == "returning"
	case "wait":
		l.Claim = l.Claim.WithWait(time.Duration(number(MaxDeadline.Milliseconds())) * time.Millisecond)
	case "deadline":
		l.Deadline = time.Duration(number(MaxDeadline.Milliseconds())) * time.Millisecond
	case "priority":
		l.Priority, err = failover.ParsePriority(string(text))
	case "client":
		l.Client, err = netip.ParseAddr(string(text))
	case "trial":
		l.Trial = text
	case "hash":
		l.Hash, err = strconv.ParseUint(string(text), 10, 64)
	case "endpoints":
		l.Endpoints, err = strconv.ParseUint(string(text), 10, 64)
	case "session":
		l.Session = text
	case "trace":
		if !ids.IsTraceID(text) {
			return errHeader
		}
		l.Trace = text
	}
	if err != nil {
		return errHeader
	}
	return nil
}
