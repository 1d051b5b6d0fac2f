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
)

const (
	packetSize = 1232 // the size that queries offer, which no network fragments (DNS flag day 2020)
	readSize   = 4096 // some servers send more than they were offered
)

// sendFunc sends one query over UDP or TCP, and returns the response and its size in bytes.
type sendFunc func(ctx context.Context, network, server string, question *dns.Msg) (*dns.Msg, int, error)

// exchange returns the definite answer of one server. It repeats the query over TCP if the answer over UDP may be
// incomplete. Consul cuts answers without setting the flag TC, so that includes every large answer.
func (s nameServers) exchange(
	ctx context.Context,
	server string,
	question *dns.Msg,
	timeout time.Duration,
) (*dns.Msg, error) {
	over := func(network string) (*dns.Msg, int, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		response, size, err := s.send(ctx, network, server, question)
		if err == nil && response.Rcode == dns.RcodeFormatError { // the server may not know EDNS (RFC 6891, section 7)
			plain := question.Copy()
			plain.Extra = nil
			response, size, err = s.send(ctx, network, server, plain)
		}
		if err == nil {
			err = checkDefinite(response)
		}
		return response, size, err
	}
	var unconfirmed *dns.Msg
	if !s.tcpOnly {
		response, size, err := over("udp")
		switch {
		case errors.Is(err, errTruncated):
		case err != nil:
			return nil, err
		case size <= packetSize/2:
			return response, nil
		default:
			unconfirmed = response
		}
	}
	response, _, err := over("tcp")
	switch {
	case err == nil:
		return response, nil
	case unconfirmed != nil:
		return unconfirmed, nil // some networks block DNS over TCP
	}
	return nil, fmt.Errorf("over TCP: %w", err)
}

var errTruncated = errors.New("the response is truncated")

// checkDefinite returns why a response is no definite answer.
func checkDefinite(response *dns.Msg) error {
	switch {
	case response.Rcode != dns.RcodeSuccess && response.Rcode != dns.RcodeNameError:
		return fmt.Errorf("the server responded with %s", dns.RcodeToString[response.Rcode])
	case response.Truncated:
		return errTruncated
	case isReferral(response):
		return errors.New("the server does not resolve this name, and refers to other servers")
	}
	return nil
}

// isReferral reports whether a response only names other servers. It has the code NOERROR and no records, but does not
// say that the name has none (RFC 2308, section 2.2).
func isReferral(response *dns.Msg) bool {
	has := func(recordType uint16) bool {
		return slices.ContainsFunc(response.Ns, func(rr dns.RR) bool { return rr.Header().Rrtype == recordType })
	}
	isEmpty := response.Rcode == dns.RcodeSuccess && len(response.Answer) == 0
	mayKnow := response.Authoritative || response.RecursionAvailable
	return isEmpty && !mayKnow && has(dns.TypeNS) && !has(dns.TypeSOA)
}

// sendQuery is the sendFunc of the real network. dns.Client neither reports the size nor notices a cancellation.
func sendQuery(ctx context.Context, network, server string, question *dns.Msg) (*dns.Msg, int, error) {
	socket, err := new(net.Dialer).DialContext(ctx, network, server)
	if err != nil {
		return nil, 0, causeOf(ctx, err)
	}
	defer func() { _ = socket.Close() }()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	conn := dns.Conn{Conn: socket, UDPSize: readSize}
	if err := conn.WriteMsg(question); err != nil {
		return nil, 0, causeOf(ctx, err)
	}
	for {
		packet, err := conn.ReadMsgHeader(nil)
		if err != nil {
			return nil, 0, causeOf(ctx, err)
		}
		response := new(dns.Msg)
		err = response.Unpack(packet)
		switch {
		case !isResponseTo(question, response): // it may be forged, so the real response can still come
		case err != nil: // a server may cut a response in the middle of a record
			return nil, 0, fmt.Errorf("%w or malformed", errTruncated)
		default:
			return response, len(packet), nil
		}
	}
}

// isResponseTo reports whether a message answers a question. Servers may leave the question out of a refusal.
func isResponseTo(question, response *dns.Msg) bool {
	if !response.Response || response.Id != question.Id {
		return false
	}
	if len(response.Question) == 0 {
		return checkDefinite(response) != nil
	}
	asked := question.Question[0]
	answered := response.Question[0]
	return answered.Qtype == asked.Qtype && strings.EqualFold(answered.Name, asked.Name)
}

// causeOf returns the cause of a socket's error without the local port, which would make each failure look new.
func causeOf(ctx context.Context, err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	return cmp.Or(ctx.Err(), err)
}
