package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/routetable/canonical"
)

const (
	serverTimeout = 2 * time.Second // how long one server has to respond
	maxRecords    = 1024            // records per name; more are ignored
	packetSize    = 1232            // bytes that no network fragments (DNS flag day 2020)
)

// lookupSRV queries the servers one after the other until one responds. If servers is nil,
// it queries the system's servers.
func lookupSRV(
	ctx context.Context,
	servers *dns.ClientConfig,
	name string,
) (records []dns.SRV, ttl time.Duration, err error) {
	if servers == nil {
		if servers, err = dns.ClientConfigFromFile("/etc/resolv.conf"); err != nil {
			return nil, 0, err
		}
	}
	if len(servers.Servers) == 0 {
		return nil, 0, fmt.Errorf("look up SRV of %s: no name server is configured", name)
	}
	var answer *dns.Msg
	for _, full := range servers.NameList(name) {
		for _, server := range servers.Servers {
			answer, err = exchange(ctx, net.JoinHostPort(server, servers.Port), full)
			if err == nil {
				break
			}
		}
		if err == nil && answer.Rcode == dns.RcodeSuccess {
			break
		}
	}
	if err == nil {
		records, ttl, err = readSRV(answer)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("look up SRV of %s: %w", name, err)
	}
	return records, ttl, nil
}

// exchange queries one server by UDP, and then by TCP if the response is truncated.
func exchange(ctx context.Context, server, name string) (*dns.Msg, error) {
	question := new(dns.Msg).SetQuestion(name, dns.TypeSRV).SetEdns0(packetSize, false)
	for _, network := range []string{"udp", "tcp"} {
		client := dns.Client{Net: network, Timeout: serverTimeout}
		answer, _, err := client.ExchangeContext(ctx, question, server)
		switch {
		case err != nil:
			return nil, err
		case answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError:
			return nil, fmt.Errorf("%s responded with %s", server, dns.RcodeToString[answer.Rcode])
		case !answer.Truncated:
			return answer, nil
		}
	}
	return nil, errors.New("the response is truncated, also over TCP")
}

// readSRV returns the records of a response, sorted and without duplicates, and how
// long they are valid. A response without records is an error, unless its target is
// ".": then the service is not available (RFC 2782).
func readSRV(answer *dns.Msg) (records []dns.SRV, ttl time.Duration, err error) {
	if answer.Rcode != dns.RcodeSuccess {
		return nil, 0, errNoName
	}
	ttl = 24 * time.Hour
	offered := true
	for _, rr := range answer.Answer {
		ttl = min(ttl, time.Duration(rr.Header().Ttl)*time.Second) // aliases count too
		r, ok := rr.(*dns.SRV)
		if !ok {
			continue
		}
		// DNS names may contain any byte, but this one is sent in a Host header.
		host, _, err := canonical.ParseHost(nil, []byte(strings.TrimSuffix(r.Target, ".")))
		switch {
		case r.Target == ".":
			offered = false
		case err == nil && r.Port != 0 && len(records) < maxRecords:
			records = append(records, dns.SRV{
				Target:   string(host),
				Port:     r.Port,
				Priority: r.Priority,
				Weight:   r.Weight,
			})
		}
	}
	if len(records) == 0 && offered {
		return nil, 0, errors.New("no SRV record")
	}
	slices.SortFunc(records, func(a, b dns.SRV) int {
		return cmp.Or(
			cmp.Compare(a.Target, b.Target),
			cmp.Compare(a.Port, b.Port),
			cmp.Compare(a.Priority, b.Priority),
		)
	})
	isDuplicate := func(a, b dns.SRV) bool { return a.Target == b.Target && a.Port == b.Port }
	return slices.CompactFunc(records, isDuplicate), ttl, nil
}
