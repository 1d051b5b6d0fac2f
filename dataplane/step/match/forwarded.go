package match

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// applyProxyHeaders uses what trusted proxies report about the client.
func (id *Identifier) applyProxyHeaders(x *exchange.Exchange) {
	client, hops := id.clientBehindProxies(x)
	x.Client = client
	switch scheme := proxyValue(x.Fields, "x-forwarded-proto", hops); {
	case message.EqualFold(scheme, "https"), message.EqualFold(scheme, "wss"):
		x.HTTPS = true
	case message.EqualFold(scheme, "http"), message.EqualFold(scheme, "ws"):
		x.HTTPS = false
	}
	port, err := message.ParseLength(proxyValue(x.Fields, "x-forwarded-port", hops))
	if err == nil && port < 1<<16 && int(port) != exchange.OtherDefaultPort(x.HTTPS) {
		x.Proxied.Port = int(port)
	}
	if id.ForwardedHost != "" {
		host := proxyValue(x.Fields, id.ForwardedHost, hops)
		if _, _, err := canonical.ParseHost(nil, host); err == nil {
			x.Proxied.Host = host
		}
	}
	if id.ForwardedPrefix != "" {
		prefix := bytes.TrimRight(proxyValue(x.Fields, id.ForwardedPrefix, hops), "/")
		if path, err := canonical.AppendPath(nil, prefix); len(prefix) > 0 && prefix[0] == '/' && err == nil {
			x.Proxied.Prefix = path
		}
	}
	if id.ForwardedCert != "" {
		id.applyForwardedCert(x)
	}
}

// proxyValue returns the value that trusted proxies have set in the header called name for the
// client. hops is the client's position in X-Forwarded-For, from the right. Each proxy appends to
// such lists, so the value has the same position; the client may have written those to its left
// itself.
func proxyValue(fields []message.Field, name string, hops int) []byte {
	var value []byte
	for _, f := range slices.Backward(fields) {
		if !message.EqualFold(f.Name, name) {
			continue
		}
		for rest := f.Value; len(rest) > 0; hops-- {
			comma := bytes.LastIndexByte(rest, ',')
			value = bytes.Trim(rest[comma+1:], " \t")
			rest = rest[:max(comma, 0)]
			if hops <= 1 {
				return value
			}
		}
	}
	return value
}
