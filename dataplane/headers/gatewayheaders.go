package headers

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// gatewayHeaders are the headers that the gateway adds to responses, made once.
type gatewayHeaders struct {
	requestID []byte
	node      []message.Field // x-meshgw-node and x-meshgw-region

	limitPolicy, limitRemaining []byte        // values of RateLimit-Policy and RateLimit
	xRateLimit                  [3][]byte     // X-RateLimit-Limit, -Remaining and -Reset
	via                         message.Field // x-meshgw-via

	undated exchange.PreparedHeaders // added to responses that already have a Date
	stamp   atomic.Pointer[dateStamp]
}

// dateStamp is the field Date for one second.
type dateStamp struct {
	second int64
	field  message.Field
	dated  exchange.PreparedHeaders
}

func (n *gatewayHeaders) init(node, region string) {
	n.requestID = []byte("x-request-id")
	n.via = newField("x-meshgw-via", SanitizeToken(node))
	n.limitPolicy = []byte("ratelimit-policy")
	n.limitRemaining = []byte("ratelimit")
	n.xRateLimit = [3][]byte{[]byte("x-ratelimit-limit"), []byte("x-ratelimit-remaining"), []byte("x-ratelimit-reset")}
	n.node = []message.Field{
		newField("x-meshgw-node", SanitizeToken(node)),
		newField("x-meshgw-region", SanitizeToken(region)),
	}
	n.undated = n.prepare()
}

// prepare returns the headers of the node after others.
func (n *gatewayHeaders) prepare(others ...message.Field) (p exchange.PreparedHeaders) {
	for _, f := range append(others, n.node...) {
		p.Lines = message.AppendField(p.Lines, f.Name, f.Value)
		p.Block = http2.AppendField(p.Block, f.Name, f.Value)
	}
	p.Lines = append(append(p.Lines, n.requestID...), ": "...)
	p.Block = http2.AppendName(p.Block, n.requestID)
	return p
}

func newField(name, value string) message.Field {
	return message.Field{Name: []byte(name), Value: []byte(value), ID: message.Identify([]byte(name))}
}

// date returns the field Date, which is formatted once a second.
func (n *gatewayHeaders) date(now time.Time) *dateStamp {
	second := now.Unix()
	if d := n.stamp.Load(); d != nil && d.second == second {
		return d
	}
	d := &dateStamp{second: second, field: newField("date", now.UTC().Format(http.TimeFormat))}
	d.dated = n.prepare(d.field)
	n.stamp.Store(d)
	return d
}

// SanitizeToken replaces the bytes of name that a token (RFC 9110) must not contain by "-".
func SanitizeToken(name string) string {
	b := []byte(name)
	for i, c := range b {
		if !message.IsTokenByte(c) {
			b[i] = '-'
		}
	}
	return string(b)
}
