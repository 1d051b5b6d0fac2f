package forward

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// takeRemoteCookie moves the sticky cookie that the gateway of another region has set out of its response. The cache,
// error pages and response_headers then treat the response as they treat the response of a local endpoint.
func (fw *Forwarder) takeRemoteCookie(x *exchange.Exchange) {
	if x.Target.Upstream.Sticky == nil || x.Attempt.Endpoint.Gateway == "" {
		return
	}
	sticky := fw.Sticky.Cookies(x.Target.Upstream).Name
	if sticky == "" {
		return
	}
	r := &x.Attempt.Response
	r.Fields = slices.DeleteFunc(r.Fields, func(f message.Field) bool {
		name, _ := message.CutByte(f.Value, '=')
		if !message.EqualFold(f.Name, "set-cookie") || string(name) != sticky {
			return false
		}
		x.Result.StickyCookies = message.Append(x.Result.StickyCookies, "set-cookie", bytes.Clone(f.Value))
		return true
	})
}
