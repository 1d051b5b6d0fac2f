package exchange

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/routetable"
)

// appendSubject appends the subject under which a limit with this key counts a client. Requests, resets and queries all
// get their subjects from here. tenant may be nil, and appendPart appends the other parts of the key.
//
// Different subjects never have the same bytes: addresses have 16 bytes, claims are length-prefixed, and other parts
// contain no 0.
func appendSubject(
	dst []byte,
	key []routetable.KeyPart,
	tenant *routetable.CompiledTenant,
	appendPart partAppender,
) []byte {
	for i, part := range key {
		if i > 0 {
			dst = append(dst, 0)
		}
		switch {
		case part.Kind != routetable.KeyTenant:
			dst = appendPart(dst, part)
		case tenant != nil:
			dst = tenant.AppendIdentity(dst)
		}
	}
	return dst
}

type partAppender func(dst []byte, part routetable.KeyPart) []byte

// AppendLimitSubject appends the value of key for the request.
func (x *Exchange) AppendLimitSubject(dst []byte, key []routetable.KeyPart) []byte {
	return appendSubject(dst, key, x.CompiledTenant(), x.appendKeyPart)
}

func (x *Exchange) appendKeyPart(dst []byte, part routetable.KeyPart) []byte {
	switch part.Kind {
	case routetable.KeyClientIP:
		ip := ClientNetwork(x.Client).As16()
		dst = append(dst, ip[:]...)
	case routetable.KeyHeader:
		dst = append(dst, x.countedHeader(part.Header)...)
	case routetable.KeyRoute:
		dst = append(dst, x.Route.Name...)
	case routetable.KeyClaim:
		values := x.countedClaim(part)
		dst = binary.AppendUvarint(dst, uint64(len(values)))
		for _, value := range values {
			dst = append(binary.AppendUvarint(dst, uint64(len(value))), value...)
		}
	}
	return dst
}

// countedClaim returns the values by which a limit counts a claim. The operators' limits count the user whom the area
// has identified, whatever a team's own issuer says afterwards.
func (x *Exchange) countedClaim(part routetable.KeyPart) []string {
	if x.AreaClaims != nil && !part.IsTeamsClaim {
		return x.AreaClaims.Claim(part.Claim)
	}
	return x.Claim(part.Claim)
}

// countedHeader returns the value by which a limit counts a header. An API key in the query counts as its header, or
// else all such clients would share the count of the empty value.
func (x *Exchange) countedHeader(name string) []byte {
	value, found := x.Header(name)
	if found || len(x.QueryKeys) == 0 {
		return value
	}
	return credentials.KeyInPlaceOf(name, x.Route.CompiledRoute, x.QueryKeys)
}

// LimitSubjectOf returns what AppendLimitSubject would append for a request of a tenant, which may be nil. values has
// a value for each part of the key, under the name that LimitSubjectName shows. The error quotes no value, because it
// may be a credential.
func LimitSubjectOf(
	key []routetable.KeyPart,
	tenant *routetable.CompiledTenant,
	values map[string]string,
) ([]byte, error) {
	if err := checkKeyValues(key, values); err != nil {
		return nil, err
	}
	var err error
	subject := appendSubject(nil, key, tenant, func(dst []byte, part routetable.KeyPart) []byte {
		value := values[keyPartName(part)]
		switch part.Kind {
		case routetable.KeyClientIP:
			addr, parseErr := netip.ParseAddr(value)
			if parseErr != nil {
				err = errors.New("client_ip is not an IP address")
				return dst
			}
			ip := ClientNetwork(addr).As16()
			return append(dst, ip[:]...)
		case routetable.KeyClaim:
			dst = binary.AppendUvarint(append(dst, 1), uint64(len(value)))
		}
		return append(dst, value...)
	})
	if err != nil {
		return nil, err
	}
	return subject, nil
}

// checkKeyValues returns an error unless values has exactly the parts of key.
func checkKeyValues(key []routetable.KeyPart, values map[string]string) error {
	names := make([]string, len(key))
	isComplete := len(values) == len(key)
	for i, part := range key {
		names[i] = keyPartName(part)
		if _, ok := values[names[i]]; !ok {
			isComplete = false
		}
	}
	switch {
	case isComplete:
		return nil
	case len(key) == 0:
		return errors.New("it counts all requests together, so name no client")
	}
	return fmt.Errorf("give one value for each part of its key: %s=VALUE", strings.Join(names, "=VALUE "))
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
			value := x.countedHeader(part.Header)
			b = append(append(b, part.Header...), '=')
			b = strconv.AppendQuoteToASCII(b, string(value))
		case routetable.KeyRoute:
			b = append(append(b, "route="...), x.Route.Name...)
		case routetable.KeyClaim:
			b = append(append(append(b, "claim:"...), part.Claim...), '=')
			b = strconv.AppendQuoteToASCII(b, strings.Join(x.countedClaim(part), ","))
		}
	}
	return string(b)
}
