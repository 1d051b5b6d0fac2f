package trial

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// Key says what a client is known by: client_ip, tenant, request or header:NAME. Requests with
// the same key get the same table. The zero Key is client_ip.
type Key string

// The keys that are no header.
const (
	ByClientIP Key = "client_ip" // an IPv6 address counts by its /64 network
	ByTenant   Key = "tenant"
	ByRequest  Key = "request" // each request by itself
)

const headerPrefix = "header:"

// ParseKey parses a key as users write it. Header names get lower case.
func ParseKey(text string) (Key, error) {
	k := cmp.Or(Key(strings.ToLower(text)), ByClientIP)
	return k, k.check()
}

func (k Key) check() error {
	switch k {
	case "", ByClientIP, ByTenant, ByRequest:
		return nil
	}
	name := k.Header()
	if name == "" || len(name) > 256 || strings.ContainsAny(name, " \t\r\n:,") {
		return fmt.Errorf("%q is not client_ip, tenant, request or header:NAME", string(k))
	}
	return nil
}

// Header returns the name of the header in lower case; "" if the key is something else.
func (k Key) Header() string {
	name, ok := strings.CutPrefix(string(k), headerPrefix)
	if !ok {
		return ""
	}
	return name
}

// Outcome is a way in which requests can do worse. The zero Outcome is none.
type Outcome string

// The outcomes that are compared.
const (
	Failed  Outcome = "failed"  // server errors, and responses that were cut short
	Refused Outcome = "refused" // status 4xx
	Slow    Outcome = "slow"
)

// ParseOutcome parses an outcome as users write it; "" is none.
func ParseOutcome(text string) (Outcome, error) {
	switch o := Outcome(text); o {
	case "", Failed, Refused, Slow:
		return o, nil
	}
	return "", errors.New("must be failed, refused or slow")
}
