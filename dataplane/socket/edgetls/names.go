package edgetls

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"
)

// nameIndex holds the certificates of files. It narrows down which of them may fit a name, because trying a certificate
// takes several microseconds.
type nameIndex struct {
	all []*tls.Certificate
	// positions are indexes into all, by the indexKey of each name and address in the certificates.
	positions map[string][]int
}

func indexNames(pairs []tls.Certificate) *nameIndex {
	x := &nameIndex{positions: map[string][]int{}}
	for i := range pairs {
		x.all = append(x.all, &pairs[i])
		names := slices.Clone(pairs[i].Leaf.DNSNames)
		for _, ip := range pairs[i].Leaf.IPAddresses {
			names = append(names, ip.String())
		}
		for _, name := range names {
			key := indexKey(name)
			x.positions[key] = append(x.positions[key], i)
		}
	}
	return x
}

// candidates returns the certificates that may be valid for a host name or an IP address, in the order of the files.
// For the empty name, it returns all certificates.
func (x *nameIndex) candidates(name string) (found []*tls.Certificate) {
	if name == "" {
		return x.all
	}
	key := indexKey(name)
	positions := slices.Clone(x.positions[key])
	wildcard := "*"
	if dot := strings.IndexByte(key, '.'); dot >= 0 {
		wildcard += key[dot:]
	}
	positions = append(positions, x.positions[wildcard]...)
	slices.Sort(positions)
	for _, i := range positions {
		found = append(found, x.all[i])
	}
	return found
}

// indexKey is the same for all spellings of a name that x509.Certificate.VerifyHostname treats alike.
func indexKey(name string) string {
	if ip := net.ParseIP(strings.Trim(name, "[]")); ip != nil {
		return ip.String()
	}
	return strings.ToLower(strings.TrimSuffix(name, "."))
}
