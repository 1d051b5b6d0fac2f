package exchange

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// AppendLimitSubject appends the value of key for the request. Different subjects never have the same bytes:
// addresses have 16 bytes, claims are length-prefixed, and other parts contain no 0.
func (x *Exchange) AppendLimitSubject(dst []byte, key []routetable.KeyPart) []byte {
	for i, part := range key {
		if i > 0 {
			dst = append(dst, 0)
		}
		switch part.Kind {
		case routetable.KeyTenant:
			if x.Tenant != nil {
				dst = append(dst, x.Tenant.Name...)
			}
		case routetable.KeyClientIP:
			ip := ClientNetwork(x.Client).As16()
			dst = append(dst, ip[:]...)
		case routetable.KeyHeader:
			value, _ := x.Header(part.Header)
			dst = append(dst, value...)
		case routetable.KeyRoute:
			dst = append(dst, x.Rule.Name...)
		case routetable.KeyClaim:
			values := x.Claim(part.Claim)
			dst = binary.AppendUvarint(dst, uint64(len(values)))
			for _, value := range values {
				dst = append(binary.AppendUvarint(dst, uint64(len(value))), value...)
			}
		}
	}
	return dst
}

// ParseLimitSubject returns what AppendLimitSubject would append for a request with the given values. They have the
// names that LimitSubjectName shows. The error quotes no value, because it may be a credential.
func ParseLimitSubject(key []routetable.KeyPart, values map[string]string) (subject []byte, err error) {
	names := make([]string, len(key))
	for i, part := range key {
		names[i] = keyPartName(part)
	}
	mismatch := fmt.Errorf("give one value for each part of its key: %s=VALUE", strings.Join(names, "=VALUE "))
	if len(key) == 0 {
		mismatch = errors.New("it counts all requests together, so name no client")
	}
	if len(values) != len(key) {
		return nil, mismatch
	}
	for i, part := range key {
		value, ok := values[names[i]]
		if !ok {
			return nil, mismatch
		}
		if i > 0 {
			subject = append(subject, 0)
		}
		switch part.Kind {
		case routetable.KeyClientIP:
			addr, err := netip.ParseAddr(value)
			if err != nil {
				return nil, errors.New("client_ip is not an IP address")
			}
			ip := ClientNetwork(addr).As16()
			subject = append(subject, ip[:]...)
		case routetable.KeyClaim:
			subject = append(binary.AppendUvarint(append(subject, 1), uint64(len(value))), value...)
		default:
			subject = append(subject, value...)
		}
	}
	return subject, nil
}

func keyPartName(part routetable.KeyPart) string {
	switch part.Kind {
	case routetable.KeyTenant:
		return "tenant"
	case routetable.KeyClientIP:
		return "client_ip"
	case routetable.KeyRoute:
		return "route"
	case routetable.KeyClaim:
		return "claim:" + part.Claim
	default:
		return part.Header
	}
}

// LimitSubjectName returns the value of key for the request in readable form. The values of headers and claims are
// quoted, because they may be credentials or personal data.
func (x *Exchange) LimitSubjectName(key []routetable.KeyPart) string {
	var b []byte
	for i, part := range key {
		if i > 0 {
			b = append(b, ' ')
		}
		switch part.Kind {
		case routetable.KeyTenant:
			name := "none"
			if x.Tenant != nil {
				name = x.Tenant.Name
			}
			b = append(append(b, "tenant="...), name...)
		case routetable.KeyClientIP:
			b = ClientNetwork(x.Client).AppendTo(append(b, "client_ip="...))
		case routetable.KeyHeader:
			value, _ := x.Header(part.Header)
			b = append(append(b, part.Header...), '=')
			b = strconv.AppendQuoteToASCII(b, string(value))
		case routetable.KeyRoute:
			b = append(append(b, "route="...), x.Rule.Name...)
		case routetable.KeyClaim:
			b = append(append(append(b, "claim:"...), part.Claim...), '=')
			b = strconv.AppendQuoteToASCII(b, strings.Join(x.Claim(part.Claim), ","))
		}
	}
	return string(b)
}
