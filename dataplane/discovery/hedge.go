package discovery

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"
)

const (
	// hedgeDelay is how long a hedged lookup waits for one name server before it also asks the next one.
	hedgeDelay = 200 * time.Millisecond
	// hedgeRounds is how often each spare lookup is started, because its packets may be lost too.
	hedgeRounds = 3
)

// lookupHedged returns the result of usual, unless one of the spare lookups finds addresses sooner. It starts
// another spare lookup after each hedgeDelay, and ignores their failures.
func lookupHedged(ctx context.Context, host string, usual Lookup, spares func() []Lookup) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		found []netip.Addr
		err   error
	}
	answers := make(chan answer, 1)
	ask := func(lookup Lookup, mayFail bool) {
		if found, err := lookup(ctx, host); mayFail || len(found) > 0 {
			select {
			case answers <- answer{found, err}:
			default: // another lookup was faster
			}
		}
	}
	go ask(usual, true)
	for asked := 0; ; asked++ {
		select {
		case first := <-answers:
			return first.found, first.err
		case <-time.After(hedgeDelay):
		}
		all := spares()
		if asked >= hedgeRounds*len(all) {
			first := <-answers
			return first.found, first.err
		}
		go ask(all[asked%len(all)], false)
	}
}

// spareLookups returns a lookup for each name server of the system. The first server comes last, because the
// system's resolver has asked it already. Asking it again makes up for a lost packet.
func spareLookups() (all []Lookup) {
	system, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil || len(system.Servers) == 0 {
		return nil
	}
	for _, server := range slices.Concat(system.Servers[1:], system.Servers[:1]) {
		resolver := &net.Resolver{
			PreferGo: true,
			Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(server, system.Port))
			},
		}
		all = append(all, lookupWith(resolver))
	}
	return all
}
