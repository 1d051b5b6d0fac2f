package dnszone

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	headerSize = 12

	// maxDatagram is the largest UDP response. It avoids fragmentation on nearly all paths.
	maxDatagram = 1232

	// staticTTL is the TTL in seconds of the records that change only with the settings.
	staticTTL = 3600
)

// Query is a message from a client, with what else its response depends on.
type Query struct {
	Message []byte
	TCP     bool

	// Truncate asks for a response without records, which makes the client repeat the query over TCP.
	Truncate bool

	Challenges []string        // the TXT values of the ACME orders in progress
	Random     func(n int) int // returns a number from 0 to n-1
}

// Respond returns the response to a query and its response code. The response is nil if the message must be ignored.
// It uses buffer if that is large enough.
func (z *Zone) Respond(q Query, buffer []byte) (response []byte, rcode int) {
	const responseBit = 0x80
	if len(q.Message) < headerSize || q.Message[2]&responseBit != 0 {
		return nil, 0 // answering a response could start an endless exchange
	}
	query, rcode := parse(q.Message)
	if query.Opcode != dns.OpcodeQuery {
		rcode = dns.RcodeNotImplemented
	}
	reply := new(dns.Msg).SetRcode(query, rcode)
	size := dns.MinMsgSize
	if opt := query.IsEdns0(); opt != nil {
		size = min(max(int(opt.UDPSize()), size), maxDatagram)
		reply.SetEdns0(maxDatagram, opt.Do())
	}
	if q.TCP {
		size = dns.MaxMsgSize
	}
	switch {
	case rcode != dns.RcodeSuccess:
	case q.Truncate:
		reply.Truncated = true
	default:
		z.answer(reply, q)
	}
	reply.Truncate(size)
	reply.Compress = true // Truncate turns compression off if the response fits without it
	response, err := reply.PackBuffer(buffer)
	if err != nil {
		return nil, 0
	}
	return response, reply.Rcode
}

// parse decodes a message that has a whole header. If the message is no valid query, parse returns the response code
// together with the parts that the response may repeat.
func parse(message []byte) (query *dns.Msg, rcode int) {
	header := new(dns.Msg)
	_ = header.Unpack(message[:headerSize]) // a header without records is always accepted
	count := func(section int) uint16 { return binary.BigEndian.Uint16(message[4+2*section:]) }
	// An IXFR query has an SOA record, and any query may have OPT and TSIG records. More records are not decoded.
	hasFewRecords := count(1) == 0 && count(2) <= 1 && count(3) <= 2
	if count(0) != 1 || !hasFewRecords || !startsWithPlainName(message[headerSize:]) {
		return header, dns.RcodeFormatError
	}
	// Unpack tolerates a message that ends early, so the sections are compared with their counts.
	query = new(dns.Msg)
	if query.Unpack(message) != nil || len(query.Question) != 1 || query.Question[0].Qclass == 0 {
		return header, dns.RcodeFormatError
	}
	if len(query.Ns) != int(count(2)) || len(query.Extra) != int(count(3)) {
		return header, dns.RcodeFormatError
	}
	opt := query.IsEdns0()
	for _, record := range query.Extra {
		if h := record.Header(); h.Rrtype == dns.TypeOPT && (record != dns.RR(opt) || h.Name != ".") {
			return header, dns.RcodeFormatError
		}
	}
	if opt != nil && opt.Version() != 0 {
		return query, dns.RcodeBadVers
	}
	return query, dns.RcodeSuccess
}

// startsWithPlainName reports whether data begins with a whole name without compression. The first name of a message
// has nothing to point to, and expanding a pointer would make the response larger than the query.
func startsWithPlainName(data []byte) bool {
	const maxLabel = 63
	for i := 0; i < len(data) && data[i] <= maxLabel; i += 1 + int(data[i]) {
		if data[i] == 0 {
			return true
		}
	}
	return false
}

// answer fills in the response to the question of reply.
func (z *Zone) answer(reply *dns.Msg, q Query) {
	question := reply.Question[0]
	name := strings.ToLower(question.Name)
	h := z.hosts[name]
	isTransfer := question.Qtype == dns.TypeAXFR || question.Qtype == dns.TypeIXFR
	if isTransfer ||
		question.Qclass != dns.ClassINET ||
		(h == nil && !dns.IsSubDomain(z.apex, name)) {
		reply.Rcode = dns.RcodeRefused
		return
	}
	if z.mayLackRecords(h, question.Qtype, q.Challenges) {
		reply.Rcode = dns.RcodeServerFailure
		return
	}
	reply.Authoritative = true
	if h == nil {
		reply.Rcode = dns.RcodeNameError
		reply.Ns = []dns.RR{z.soa(z.apex, z.ttl())}
		return
	}
	reply.Answer = z.records(h, question, name == z.apex, q)
	switch {
	case len(reply.Answer) > 0:
	case h.isChallenge || question.Qtype == dns.TypeTXT:
		reply.Ns = []dns.RR{z.soa(z.apex, 0)} // a cached absence would fail the next order
	default:
		reply.Ns = []dns.RR{z.soa(z.apex, z.ttl())}
	}
}

// mayLackRecords reports whether this name server has no records for a query, although the mesh may have some. h is nil
// if the name is unknown.
func (z *Zone) mayLackRecords(h *host, qtype uint16, challenges []string) bool {
	switch {
	case h == nil:
		return z.incomplete
	case qtype == dns.TypeTXT:
		return z.mayMissChallenges && len(challenges) == 0
	}
	isAddressQuery := qtype == dns.TypeA || qtype == dns.TypeAAAA
	hasNoAddresses := h.v4 == nil && h.v6 == nil
	return z.incomplete && !h.isChallenge && isAddressQuery && hasNoAddresses
}

// records returns the records that answer a question. They repeat the spelling of its name.
func (z *Zone) records(h *host, question dns.Question, isApex bool, q Query) []dns.RR {
	header := dns.RR_Header{Name: question.Name, Rrtype: question.Qtype, Class: dns.ClassINET, Ttl: z.ttl()}
	var all []dns.RR
	switch kind := question.Qtype; {
	case kind == dns.TypeA && h.v4 != nil:
		for _, address := range h.v4.draw(q.Random) {
			all = append(all, &dns.A{Hdr: header, A: address.AsSlice()})
		}
	case kind == dns.TypeAAAA && h.v6 != nil:
		for _, address := range h.v6.draw(q.Random) {
			all = append(all, &dns.AAAA{Hdr: header, AAAA: address.AsSlice()})
		}
	case kind == dns.TypeTXT:
		// Every name has the challenges, because a wildcard CNAME record for the zone also matches _acme-challenge.
		header.Ttl = 0 // the next order has another value
		for _, value := range q.Challenges {
			all = append(all, &dns.TXT{Hdr: header, Txt: []string{value}})
		}
	case kind == dns.TypeNS && isApex:
		header.Ttl = staticTTL
		for _, server := range z.settings.NameServers {
			all = append(all, &dns.NS{Hdr: header, Ns: server + "."})
		}
	case kind == dns.TypeSOA && isApex:
		all = append(all, z.soa(question.Name, z.ttl()))
	case kind == dns.TypeANY:
		header.Rrtype = dns.TypeHINFO // the minimal answer of RFC 8482
		all = append(all, &dns.HINFO{Hdr: header, Cpu: "RFC8482"})
	}
	return all
}

func (z *Zone) ttl() uint32 { return uint32(z.settings.TTL / time.Second) }

// soa returns the zone's SOA record. Resolvers cache a negative answer for ttl seconds. The zone is never
// transferred, so the serial number and the timers only have customary values.
func (z *Zone) soa(name string, ttl uint32) dns.RR {
	return &dns.SOA{
		Hdr:     dns.RR_Header{Name: name, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: ttl},
		Ns:      z.settings.NameServers[0] + ".",
		Mbox:    "hostmaster." + z.apex,
		Serial:  1,
		Refresh: 7200,
		Retry:   1800,
		Expire:  1209600,
		Minttl:  ttl,
	}
}
