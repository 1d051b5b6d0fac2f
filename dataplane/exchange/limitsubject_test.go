package exchange_test

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/routetable"
)

type oneClaim string

func (c oneClaim) Claim(string) []string { return []string{string(c)} }

func TestAParsedLimitSubjectIsThatOfTheRequest(t *testing.T) {
	key := []routetable.KeyPart{{Kind: routetable.KeyClientIP}, {Kind: routetable.KeyClaim, Claim: "sub"}, {Kind: routetable.KeyTenant}}
	for client, typed := range map[string]string{"192.0.2.7": "192.0.2.7", "2001:db8::1": "2001:db8::2"} {
		x := new(exchange.Exchange)
		x.Client = netip.MustParseAddr(client)
		x.Claims = oneClaim("ann")
		got, err := exchange.LimitSubjectOf(key, nil, map[string]string{"client_ip": typed, "claim:sub": "ann", "tenant": ""})
		if want := x.AppendLimitSubject(nil, key); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %q and the error %v, want %q", typed, got, err, want)
		}
	}
	for _, values := range []map[string]string{
		{"client_ip": "192.0.2.7"},
		{"client_ip": "192.0.2.7", "sub": "ann", "tenant": ""},
		{"client_ip": "ann", "claim:sub": "ann", "tenant": ""},
	} {
		if _, err := exchange.LimitSubjectOf(key, nil, values); err == nil {
			t.Errorf("%v is accepted", values)
		}
	}
}
