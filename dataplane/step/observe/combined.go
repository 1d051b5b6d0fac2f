package observe

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// combinedTarget returns the request target for a line in the combined format, and false if x gets no such line. Readers
// ban clients for these lines, so only what a client has sent itself gets one: neither a TCP connection nor a subrequest
// does. A request over a mesh link is in the log of the node that the client is connected to.
func combinedTarget(x *exchange.Exchange) ([]byte, bool) {
	client, isHTTP := x.Downstream.(exchange.HTTPDownstream)
	if !isHTTP || x.Link {
		return nil, false
	}
	return client.RequestTarget(), true
}

// appendCombined appends a line in the combined format of nginx and Apache:
//
//	192.0.2.7 - alice [28/Dec/2026:14:52:29 +0000] "GET /a?b=c HTTP/1.1" 200 23 "https://example.com/" "curl/8.5.0"
func appendCombined(b []byte, x *exchange.Exchange, target []byte, mask keyMask, now time.Time) []byte {
	referer, _ := x.Header("referer")
	agent, _ := x.Header("user-agent")
	status := cmp.Or(x.Result.Status, exchange.StatusClientClosed)

	b = x.Client.WithZone("").AppendTo(b)
	b = appendField(append(b, " - "...), x.User, " []") // readers take the first bracket for the beginning of the time
	b = now.AppendFormat(append(b, " ["...), "02/Jan/2006:15:04:05 -0700")
	b = appendRequestLine(append(b, `] "`...), x, mask.apply(target))
	b = strconv.AppendInt(append(b, `" `...), int64(status), 10)
	b = strconv.AppendInt(append(b, ' '), x.Result.BytesOut, 10)
	b = appendField(append(b, ` "`...), mask.apply(referer), "")
	b = appendField(append(b, `" "`...), agent, "")
	return append(b, "\"\n"...)
}

// appendRequestLine appends the method, the target and the protocol, or "-" if they could not be parsed. The target is
// not normalized, because readers recognize attacks by its dot segments and escapes.
func appendRequestLine(b []byte, x *exchange.Exchange, target []byte) []byte {
	if len(x.Method) == 0 || len(target) == 0 {
		return append(b, '-')
	}
	b = appendEscaped(b, x.Method, " ")
	b = appendEscaped(append(b, ' '), target, " ")
	b = append(append(b, ' '), x.Protocol...)
	if x.Protocol == "HTTP/2" || x.Protocol == "HTTP/3" {
		b = append(b, ".0"...) // the patterns of log readers expect a minor version
	}
	return b
}

// appendField is like appendEscaped, but appends "-" for an empty value.
func appendField(b, value []byte, separators string) []byte {
	if len(value) == 0 {
		return append(b, '-')
	}
	return appendEscaped(b, value, separators)
}

// appendEscaped appends a client's text so that it cannot end its field or its line. Like nginx, it writes quotes,
// backslashes and all bytes other than printable ASCII as \xHH. It does the same with the bytes in separators.
func appendEscaped(b, text []byte, separators string) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range text {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || strings.IndexByte(separators, c) >= 0 {
			b = append(b, '\\', 'x', digits[c>>4], digits[c&0xf])
		} else {
			b = append(b, c)
		}
	}
	return b
}
