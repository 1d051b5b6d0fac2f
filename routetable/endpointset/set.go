package endpointset

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// Bounds of a set.
const (
	MaxAddresses = 5000 // addresses in one region
	maxName      = 253  // bytes, as for a host name
	maxRegion    = 128  // bytes
)

// Bounds of a set's lifetime.
const (
	MinLifetime = time.Second // nodes look for expired sets once a second
	MaxLifetime = 24 * time.Hour
)

// Address is where an endpoint of a set listens.
type Address struct {
	Host string // IP address or host name, without brackets
	Port int
}

// ParseAddress parses HOST:PORT.
func ParseAddress(text string) (Address, error) {
	host, port, err := net.SplitHostPort(text)
	number, portErr := strconv.Atoi(port)
	isPort := portErr == nil && number >= 1 && number <= 65535
	if err != nil || !isPort || !canonical.IsHost(host) {
		return Address{}, fmt.Errorf("%q is not an address such as 10.0.0.7:8080 or [2001:db8::7]:8080", text)
	}
	return Address{Host: host, Port: number}, nil
}

// String returns HOST:PORT.
func (a Address) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

func (a Address) compare(b Address) int {
	return cmp.Or(strings.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port))
}

// Part is what a set has in one region.
type Part struct {
	Region    string    // the region of the node that took the addresses
	Addresses []Address // sorted, each once
	Source    string    // the program that wrote it; empty = a person, or nobody in particular

	// Lifetime is how long the addresses are valid without a renewal. Zero means that they never expire.
	Lifetime time.Duration
	// Keeper is the name of the node that receives the renewals. It is empty if there is no Lifetime.
	Keeper string

	// OnlyFor names the only node that may connect to the addresses. It is empty if all nodes of the region may.
	OnlyFor string
}

// CheckName returns an error if name cannot be that of a set.
func CheckName(name string) error {
	_, err := netip.ParseAddr(name)
	isHostName := err != nil && len(name) <= maxName && canonical.IsHost(name)
	if !isHostName || strings.HasSuffix(name, ".") || strings.ToLower(name) != name {
		return fmt.Errorf(
			"%q is not a valid name for an endpoint set: write it like a host name in lower case, such as cart.shop",
			name,
		)
	}
	return nil
}

func (p *Part) check() error {
	switch {
	case len(p.Addresses) > MaxAddresses:
		return fmt.Errorf("a set has at most %d addresses in a region, not %d", MaxAddresses, len(p.Addresses))
	case len(p.Region) > maxRegion:
		return fmt.Errorf("the name of a region has at most %d bytes", maxRegion)
	}
	return nil
}

// The addresses of a part are encoded as a protobuf message. Fields that a newer version has added are
// ignored.
const (
	fieldAddress  = 1 // HOST:PORT, repeated
	fieldLifetime = 2 // in milliseconds
	fieldKeeper   = 3
	fieldOnlyFor  = 4
)

func encode(p *Part) []byte {
	var b []byte
	for _, a := range p.Addresses {
		b = protowire.AppendString(protowire.AppendTag(b, fieldAddress, protowire.BytesType), a.String())
	}
	if p.Lifetime > 0 {
		b = protowire.AppendTag(b, fieldLifetime, protowire.VarintType)
		b = protowire.AppendVarint(b, uint64(p.Lifetime.Milliseconds()))
		b = protowire.AppendString(protowire.AppendTag(b, fieldKeeper, protowire.BytesType), p.Keeper)
	}
	if p.OnlyFor != "" {
		b = protowire.AppendString(protowire.AppendTag(b, fieldOnlyFor, protowire.BytesType), p.OnlyFor)
	}
	return b
}

// Key returns the key of a region's part. A name has no slash.
func Key(name, region string) string { return name + "/" + region }

func decode(key string, content []byte) (p Part, err error) {
	name, region, ok := strings.Cut(key, "/")
	if !ok || CheckName(name) != nil {
		return p, crdt.ErrMalformed
	}
	p.Region = region
	for f, err := range protofields.All(content) {
		if err != nil {
			return p, crdt.ErrMalformed
		}
		switch {
		case f.Num == fieldLifetime && f.Type == protowire.VarintType:
			p.Lifetime = time.Duration(min(f.Number, uint64(MaxLifetime.Milliseconds()))) * time.Millisecond
		case f.Num == fieldKeeper && f.Type == protowire.BytesType:
			p.Keeper = string(f.Bytes)
		case f.Num == fieldOnlyFor && f.Type == protowire.BytesType:
			p.OnlyFor = string(f.Bytes)
		case f.Num == fieldAddress && f.Type == protowire.BytesType:
			a, err := ParseAddress(string(f.Bytes))
			if err != nil {
				return p, crdt.ErrMalformed
			}
			p.Addresses = append(p.Addresses, a)
		}
	}
	if !slices.IsSortedFunc(p.Addresses, Address.compare) {
		return p, crdt.ErrMalformed
	}
	return p, p.check()
}
