package discovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/routetable"
)

// behaviour is how the name servers treat the query for one full name and type.
type behaviour string

const (
	hasRecord behaviour = "a record"
	noData    behaviour = "an empty NOERROR"
	noName    behaviour = "NXDOMAIN"
	servFail  behaviour = "SERVFAIL"
	refused   behaviour = "REFUSED"
	silence   behaviour = "no response"
	truncated behaviour = "TC without TCP"
	referral  behaviour = "a referral"
)

var (
	denials  = []behaviour{noData, noName}
	failures = []behaviour{servFail, refused, silence, truncated, referral}
)

// searchList has the full names of the name "shop.prod", in order.
var searchList = []string{"shop.prod.", "shop.prod.a.test.", "shop.prod.b.test.", "shop.prod.c.test."}

// entry is the response to one query. Its record is identified by a number.
type entry struct {
	behaviour behaviour
	record    int
	delay     time.Duration
}

// zone is a name server in memory, for tests in virtual time. Names without an entry get NXDOMAIN.
type zone struct {
	mu      sync.Mutex
	entries map[dns.Question]entry
}

func newZone() *zone { return &zone{entries: map[dns.Question]entry{}} }

func (z *zone) set(fullName string, recordType uint16, e entry) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.entries[dns.Question{Name: fullName, Qtype: recordType, Qclass: dns.ClassINET}] = e
}

func (z *zone) servers() nameServers {
	s := parseResolvConf([]byte("nameserver 192.0.2.53\nsearch a.test b.test c.test\n"), "")
	s.send = z.send
	return s
}

func (z *zone) lookup() Lookup { return asLookup(z.servers().findHost) }

func (z *zone) send(ctx context.Context, network, _ string, question *dns.Msg) (*dns.Msg, int, error) {
	asked := question.Question[0]
	z.mu.Lock()
	e := z.entries[asked]
	z.mu.Unlock()
	if e.behaviour == silence {
		e.delay = time.Hour
	}
	select {
	case <-time.After(e.delay):
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
	response := new(dns.Msg).SetReply(question)
	switch e.behaviour {
	case hasRecord:
		response.Answer = []dns.RR{newRecord(asked, e.record)}
	case noData:
	case servFail:
		response.Rcode = dns.RcodeServerFailure
	case refused:
		response.Rcode = dns.RcodeRefused
	case truncated:
		if network == "tcp" {
			return nil, 0, errors.New("connection refused")
		}
		response.Truncated = true
		response.Answer = []dns.RR{newRecord(asked, 99)}
	case referral:
		response.Ns = []dns.RR{&dns.NS{Hdr: dns.RR_Header{Name: ".", Rrtype: dns.TypeNS}, Ns: "root.test."}}
	default:
		response.Rcode = dns.RcodeNameError
	}
	return response, response.Len(), nil
}

// label returns the address or the target of the record with a number.
func label(recordType uint16, number int) string {
	formats := map[uint16]string{dns.TypeA: "10.0.0.%d", dns.TypeAAAA: "fd00::%d", dns.TypeSRV: "host-%d.test"}
	return fmt.Sprintf(formats[recordType], number)
}

func newRecord(asked dns.Question, number int) dns.RR {
	header := dns.RR_Header{Name: asked.Name, Rrtype: asked.Qtype, Class: dns.ClassINET, Ttl: 5}
	text := label(asked.Qtype, number)
	switch asked.Qtype {
	case dns.TypeA:
		return &dns.A{Hdr: header, A: netip.MustParseAddr(text).AsSlice()}
	case dns.TypeAAAA:
		return &dns.AAAA{Hdr: header, AAAA: netip.MustParseAddr(text).AsSlice()}
	}
	return &dns.SRV{Hdr: header, Target: text + ".", Port: 80}
}

// A tracker starts the lookups of "shop.prod" that are due, and returns the labels of the records in use.
type tracker func() string

// after calls the tracker every second for some time, and returns its last result.
func (current tracker) after(d time.Duration) string {
	for range d / time.Second {
		current()
		time.Sleep(time.Second)
	}
	return current()
}

func spawnIn(t *testing.T) func(func()) {
	t.Helper()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	return running.Go
}

func labels[T any](records []T, text func(T) string) string {
	all := make([]string, len(records))
	for i, r := range records {
		all[i] = text(r)
	}
	return strings.Join(all, " ")
}

func newHosts(t *testing.T, z *zone) *Hosts {
	t.Helper()
	h := NewHosts(z.lookup(), zerolog.Nop(), spawnIn(t), func() {})
	h.SetNames(map[string]bool{"shop.prod": true})
	return h
}

func trackHosts(t *testing.T, z *zone) tracker {
	t.Helper()
	h := newHosts(t, z)
	return func() string {
		h.Refresh(time.Now())
		return labels(h.Addresses("shop.prod"), netip.Addr.String)
	}
}

func trackResolver(t *testing.T, z *zone) tracker {
	t.Helper()
	lookup, end := Cancellable(z.lookup())
	r := NewResolver("shop.prod", 80, lookup, spawnIn(t))
	t.Cleanup(end)
	return func() string { return labels(r.Known(), func(a netip.AddrPort) string { return a.Addr().String() }) }
}

func trackSRV(t *testing.T, z *zone) tracker {
	t.Helper()
	d := newSRV(z.servers, zerolog.Nop(), spawnIn(t), func() {})
	service := &routetable.CompiledUpstream{Endpoints: []routetable.Address{{SRV: true, Host: "shop.prod"}}}
	d.SetServices([]*routetable.CompiledUpstream{service})
	return func() string {
		d.Refresh(time.Now())
		return labels(d.of("shop.prod").found, func(r dns.SRV) string { return r.Target })
	}
}
