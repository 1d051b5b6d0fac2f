package discovery

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"time"
)

// familyDelay is how long the addresses of one family wait for those of the other. Some name servers
// never answer the question for IPv6.
const familyDelay = 250 * time.Millisecond

// SystemLookup uses the system's resolver. That resolver waits 5 s for a silent name server. Requests wait for
// the lookup of a name without a dot, so the other name servers are asked for such a name much sooner.
func SystemLookup(ctx context.Context, host string) ([]netip.Addr, error) {
	usual := lookupWith(net.DefaultResolver)
	if strings.Contains(host, ".") {
		return usual(ctx, host)
	}
	return lookupHedged(ctx, host, usual, spareLookups)
}

func lookupWith(resolver *net.Resolver) Lookup {
	return func(ctx context.Context, host string) ([]netip.Addr, error) {
		return lookupFamilies(ctx, host, resolver.LookupNetIP)
	}
}

// lookupFamilies looks up the addresses of both families at the same time.
func lookupFamilies(
	ctx context.Context,
	host string,
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error),
) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	type answer struct {
		found []netip.Addr
		err   error
	}
	answers := make(chan answer, 2)
	for _, network := range []string{"ip4", "ip6"} {
		go func() {
			found, err := lookup(ctx, network, host)
			answers <- answer{found, err}
		}()
	}
	first := <-answers
	if len(first.found) > 0 {
		defer time.AfterFunc(familyDelay, cancel).Stop()
	}
	second := <-answers
	cancel()
	found := append(first.found, second.found...)
	switch missing, ok := errors.AsType[*net.DNSError](first.err); {
	case len(found) > 0:
		return found, nil
	case ok && missing.IsNotFound && second.err != nil: // the other may have failed, so the name may exist
		return nil, second.err
	}
	return nil, first.err
}
