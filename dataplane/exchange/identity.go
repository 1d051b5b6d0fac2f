package exchange

import (
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// OtherDefaultPort returns the default port of the scheme that the client does not use. A proxy
// that reports it means its own port, behind the proxy that ended TLS.
func OtherDefaultPort(https bool) int {
	if https {
		return 80
	}
	return 443
}

// PublicAuthority returns the host that the client asked for, with its port if it has one: received,
// unless a trusted proxy reports another one. It is for redirects and X-Forwarded-Host, never for
// routing.
func (id *Identity) PublicAuthority(received []byte) []byte {
	if id.Proxied.Host != nil {
		return id.Proxied.Host
	}
	return received
}

// PublicHost is PublicAuthority in canonical form, without port.
func (id *Identity) PublicHost(received []byte) []byte {
	if id.Proxied.Host == nil {
		return received
	}
	host, _, _ := canonical.ParseHost(nil, id.Proxied.Host) // applyProxyHeaders has checked it
	return host
}

// Origin returns the URL that the client has asked for, with scheme https or http. matched is the length
// of the prefix of the canonical path that a rule has matched, or negative.
func (x *Exchange) Origin(matched int, https bool) routetable.Origin {
	o := routetable.Origin{
		Scheme: "http",
		Host:   x.PublicHost(x.Host),
		Port:   x.publicPort(https),
		Base:   x.Proxied.Prefix,
		Path:   x.UpstreamPath,
		Query:  x.Query,
		Prefix: matched,
	}
	if https {
		o.Scheme = "https"
	}
	if matched >= 0 {
		o.Prefix = canonical.SentPrefix(x.UpstreamPath, matched)
	}
	return o
}

// PublicPort returns the port that the client connected to.
func (x *Exchange) PublicPort() int { return x.publicPort(x.HTTPS) }

func (x *Exchange) publicPort(https bool) int {
	if x.Proxied.Port != 0 {
		return x.Proxied.Port
	}
	host, port, err := canonical.ParseHost(x.Scratch.Small[:0], x.PublicAuthority(x.Authority))
	if err == nil {
		x.Scratch.Small = host
		if port != 0 && port != OtherDefaultPort(https) {
			return port
		}
	}
	if https {
		return 443
	}
	return 80
}
