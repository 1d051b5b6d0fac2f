package dataplane

import (
	"fmt"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/dataplane/problem"
)

// parseRequest checks the head and fills in the Exchange. Package http2 has enforced the rules of
// HTTP/2.
func (f *downstreamH2) parseRequest() *problem.Error {
	f.initExchange()
	x, head := &f.x, &f.stream.Head
	x.Method, x.Fields, x.FieldIDs = head.Method, head.Fields, message.IDsOf(head.Fields)
	x.DetectGRPC()
	if head.TooLarge || len(x.Fields) > message.MaxFields {
		return &problem.Error{Code: problem.TooLarge, Status: 431, Detail: fmt.Sprintf("The request has more than 100 header fields, or %d bytes of them.", f.server.cfg.MaxHeader)}
	}
	if head.Forbidden {
		return problem.Invalid(400, "The request has a header field that HTTP/2 does not allow.")
	}
	if r := f.checkLength(); r != nil {
		return r
	}
	expect, n := x.Find(message.Expect)
	if n > 1 || n == 1 && !message.EqualFold(expect, "100-continue") {
		return problem.Invalid(417, "The only supported value of Expect is 100-continue.")
	}
	f.expectsContinue = n == 1 && x.Length != 0
	if r := checkMethod(x.Method); r != nil {
		return r
	}
	if len(head.Path) > f.server.cfg.MaxRequestLine {
		return f.server.targetTooLong()
	}
	_, authority, r := x.SetTarget(head.Path)
	switch {
	case r != nil:
		return r
	case authority != nil:
		return problem.Invalid(400, "The request target is malformed.")
	}
	return f.checkAuthority()
}

// checkLength sets the length of the body.
func (f *downstreamH2) checkLength() *problem.Error {
	x := &f.x
	digits, count := x.Find(message.ContentLength)
	declared, err := message.ParseLength(digits)
	arrived, whole := f.stream.Waiting()
	switch {
	case count > 1 || count == 1 && (err != nil || whole && declared != int64(arrived)):
		return problem.Invalid(400, "The Content-Length is malformed or does not match the body.")
	case whole && arrived == 0 && len(f.stream.Trailers()) == 0:
		x.Length = 0
	case count == 1:
		x.Length = declared
	default:
		x.Length = message.Chunked
	}
	return nil
}

// checkAuthority sets the canonical host. A Host field must agree with the authority.
func (f *downstreamH2) checkAuthority() *problem.Error {
	x := &f.x
	host, count := x.Find(message.Host)
	authority := f.stream.Head.Authority
	if len(authority) == 0 {
		authority = host
	}
	if len(authority) == 0 {
		return problem.Invalid(400, "The request must have an authority.")
	}
	if !x.SetHost(authority) && !setHostOfEnvoyCluster(x, authority) {
		return problem.Invalid(400, "The authority is malformed.")
	}
	if count > 1 || count == 1 && !exchange.SameAuthority(host, authority, string(f.stream.Head.Scheme)) {
		return problem.Invalid(400, "The authority and Host name different hosts.")
	}
	return nil
}
