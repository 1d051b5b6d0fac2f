package discovery

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/test/poll"
)

// serveDNS starts a name server on loopback. If tcp is nil, the server closes TCP connections without a response.
func serveDNS(t *testing.T, udp, tcp dns.HandlerFunc) nameServers {
	t.Helper()
	var packets net.PacketConn
	var streams net.Listener
	poll.NoError(t, "a port is free for UDP and TCP", func() (err error) {
		if streams, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return err
		}
		if packets, err = net.ListenPacket("udp", streams.Addr().String()); err != nil {
			_ = streams.Close()
		}
		return err
	})
	if tcp == nil {
		tcp = func(w dns.ResponseWriter, _ *dns.Msg) { _ = w.Close() }
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	for _, s := range []*dns.Server{{PacketConn: packets, Handler: udp}, {Listener: streams, Handler: tcp}} {
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		serving.Go(func() { _ = s.ActivateAndServe() })
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
	}
	port := strconv.Itoa(int(netip.MustParseAddrPort(streams.Addr().String()).Port()))
	config := dns.ClientConfig{Servers: []string{"127.0.0.1"}, Port: port, Timeout: int(poll.Patience.Seconds())}
	return nameServers{ClientConfig: config, send: sendQuery}
}

func responseWith(question *dns.Msg, records int) *dns.Msg {
	response := new(dns.Msg).SetReply(question)
	response.Compress = true
	for i := range records {
		response.Answer = append(response.Answer, newRecord(question.Question[0], i+1))
	}
	return response
}

func TestAnAnswerThatMayBeIncompleteIsRepeatedOverTCP(t *testing.T) {
	t.Parallel()
	const failure = -1
	for name, c := range map[string]struct {
		records          int
		setsTC, lacksTCP bool
		want             int // the number of records; zero means as many as fit into a packet
		wantsTCP         bool
	}{
		"small":                       {records: 5, want: 5},
		"cut without TC, like Consul": {records: 90, want: 90, wantsTCP: true},
		"cut with TC":                 {records: 90, setsTC: true, want: 90, wantsTCP: true},
		"cut without TC or TCP":       {records: 90, lacksTCP: true},
		"cut with TC, without TCP":    {records: 90, setsTC: true, lacksTCP: true, want: failure},
	} {
		for _, recordType := range []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSRV} {
			var inPacket atomic.Int64
			var usedTCP atomic.Bool
			udp := func(w dns.ResponseWriter, question *dns.Msg) {
				response := responseWith(question, c.records)
				response.Truncate(int(question.IsEdns0().UDPSize()))
				response.Truncated = response.Truncated && c.setsTC
				inPacket.Store(int64(len(response.Answer)))
				_ = w.WriteMsg(response)
			}
			tcp := func(w dns.ResponseWriter, question *dns.Msg) {
				usedTCP.Store(true)
				_ = w.WriteMsg(responseWith(question, c.records))
			}
			if c.lacksTCP {
				tcp = nil
			}
			got := failure
			if response, err := serveDNS(t, udp, tcp).query(t.Context(), "shop.test.", recordType); err == nil {
				got = len(response.Answer)
			}
			want := c.want
			if want == 0 {
				want = int(inPacket.Load())
			}
			if got != want || usedTCP.Load() != c.wantsTCP {
				t.Errorf("%s, %s: got %d records, want %d; TCP used: %v", name, dns.Type(recordType), got, want, usedTCP.Load())
			}
		}
	}
}

func TestAServerThatRejectsEDNSIsAskedWithoutIt(t *testing.T) {
	t.Parallel()
	servers := serveDNS(t, func(w dns.ResponseWriter, question *dns.Msg) {
		response := responseWith(question, 1)
		if question.IsEdns0() != nil {
			response = new(dns.Msg).SetRcodeFormatError(question)
		}
		_ = w.WriteMsg(response)
	}, nil)
	if response, err := servers.query(t.Context(), "shop.test.", dns.TypeA); err != nil || len(response.Answer) != 1 {
		t.Errorf("got %v, %v", response, err)
	}
}

func TestResponsesToOtherQuestionsAreIgnored(t *testing.T) {
	t.Parallel()
	servers := serveDNS(t, func(w dns.ResponseWriter, question *dns.Msg) {
		otherID := responseWith(question, 2)
		otherID.Id++
		otherName := responseWith(question, 3)
		otherName.Question[0].Name = "other.test."
		for _, response := range []*dns.Msg{otherID, otherName, responseWith(question, 1)} {
			_ = w.WriteMsg(response)
		}
	}, nil)
	if response, err := servers.query(t.Context(), "shop.test.", dns.TypeA); err != nil || len(response.Answer) != 1 {
		t.Errorf("got %v, %v", response, err)
	}
}

func TestResolvConfIsReadAsTheSystemReadsIt(t *testing.T) {
	t.Parallel()
	loopback := []string{"127.0.0.1", "::1"}
	for _, c := range []struct {
		text, hostname     string
		servers, fullNames []string
		tcpOnly            bool
	}{
		{"", "vm", loopback, []string{"web."}, false},
		{"nameserver dns.test\n", "vm.corp.test", loopback, []string{"web.corp.test.", "web."}, false},
		{"nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch .\n", "vm.corp.test", []string{"127.0.0.53"}, []string{"web."}, false},
		{"# VPN\r\nnameserver fd00::53\r\nsearch a.test. b.test\r\noptions use-vc rotate", "", []string{"fd00::53"}, []string{"web.a.test.", "web.b.test.", "web."}, true},
		{"search a.test\noptions ndots:0\n", "", loopback, []string{"web.", "web.a.test."}, false},
	} {
		s := parseResolvConf([]byte(c.text), c.hostname)
		if !slices.Equal(s.Servers, c.servers) || !slices.Equal(s.fullNames("web"), c.fullNames) || s.tcpOnly != c.tcpOnly {
			t.Errorf("%q: got the servers %v, the names %v, and only TCP: %v", c.text, s.Servers, s.fullNames("web"), s.tcpOnly)
		}
	}
}

func TestTheHostsFileAndAddressesNeedNoNameServer(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"localhost", "127.0.0.1"} {
		if found, err := SystemLookup(t.Context(), host); !slices.ContainsFunc(found, netip.Addr.IsLoopback) {
			t.Errorf("%s: got %v, %v", host, found, err)
		}
	}
}
