package bans

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Limits of a ban.
const (
	MaxFor  = 30 * 24 * time.Hour // a network that is to stay denied for longer belongs in the route file
	maxText = 256                 // bytes of each text field
)

// Ban is a network whose clients are denied for a limited time.
type Ban struct {
	Prefix netip.Prefix  // IPv4 or IPv6, masked
	For    time.Duration // the whole length of the ban, in whole milliseconds
	Left   time.Duration // the time that remains
	Reason string        // free text of the user who set the ban
	By     string        // the user who set the ban
	Node   string        // the node where it was set
	At     time.Time     // when it was set, by the clock of Node; for display only
}

// ParsePrefix parses an address or a network in CIDR form. It rejects a network with host
// bits set, because either the address or the mask may be wrong, and a network that
// contains all addresses.
func ParsePrefix(text string) (netip.Prefix, error) {
	if !strings.Contains(text, "/") {
		ip, err := netip.ParseAddr(text)
		if err != nil || ip.Zone() != "" {
			return netip.Prefix{}, fmt.Errorf("%q is neither an address nor a network such as 10.0.0.0/8", text)
		}
		ip = ip.Unmap()
		return netip.PrefixFrom(ip, ip.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		return netip.Prefix{}, fmt.Errorf("%q is neither an address nor a network such as 10.0.0.0/8", text)
	case p.Addr().Is4In6():
		return netip.Prefix{}, fmt.Errorf("%q is an IPv4 network in IPv6 form: write it like 10.0.0.0/8", text)
	case p.Masked() != p:
		return netip.Prefix{}, fmt.Errorf("%q has host bits set: did you mean %s?", text, p.Masked())
	case p.Bits() == 0:
		return netip.Prefix{}, fmt.Errorf("%q contains every address: ban a smaller network", text)
	}
	return p, nil
}

// Check returns an error if b is not a valid ban.
func (b *Ban) Check() error {
	switch {
	case b.For < time.Millisecond || b.For > MaxFor:
		return fmt.Errorf("a ban can last 1ms to %s, not %s", MaxFor, b.For)
	case len(b.Reason) > maxText || len(b.By) > maxText || len(b.Node) > maxText:
		return fmt.Errorf("reason, user and node may have at most %d bytes each", maxText)
	case !utf8.ValidString(b.Reason + b.By + b.Node):
		return errors.New("reason, user and node must be valid UTF-8")
	}
	return nil
}

// replicated is what nodes tell each other of a Ban, under its prefix. Fields that a newer version has added are
// ignored here and forwarded unchanged.
type replicated struct {
	millis           int64 // the whole length
	reason, by, node string
	at               int64 // ms since 1970
}

func (r *replicated) fields() protofields.Message {
	return protofields.Message{1: &r.millis, 2: &r.reason, 3: &r.by, 4: &r.node, 5: &r.at}
}

func (b *Ban) encode() []byte {
	r := replicated{b.For.Milliseconds(), b.Reason, b.By, b.Node, b.At.UnixMilli()}
	return r.fields().Append(nil, maxText)
}

// endOf returns when an encoded ban ends, in milliseconds since 1970. Its version is the time at which it was set,
// or later.
func endOf(version uint64, value []byte) uint64 {
	var r replicated
	_ = r.fields().Read(value, maxText) // decode has accepted the value
	return version + uint64(r.millis)
}

func decode(key string, value []byte) (Ban, error) {
	var r replicated
	prefix, err := ParsePrefix(key)
	if err != nil || prefix.String() != key || r.fields().Read(value, maxText) != nil {
		return Ban{}, crdt.ErrMalformed
	}
	b := Ban{
		Prefix: prefix,
		For:    time.Duration(min(r.millis, 2*MaxFor.Milliseconds())) * time.Millisecond,
		Reason: r.reason,
		By:     r.by,
		Node:   r.node,
		At:     time.UnixMilli(min(r.at, 1<<43)).UTC(), // a later time than the year 2248 is cut
	}
	return b, b.Check()
}
