package discovery

import (
	"context"
	"net/netip"
	"sync"
	"time"
)

const (
	// hedgeDelay is how long a hedged lookup waits for one name server before it also asks the next one.
	hedgeDelay = 200 * time.Millisecond
	// hedgeRounds is how often each spare lookup is started, because its packets may be lost too.
	hedgeRounds = 3
)

// findHedged returns the result of usual, unless one of the spare lookups finds addresses sooner. It starts
// another spare lookup after each hedgeDelay, and ignores their failures.
func findHedged(ctx context.Context, q hostQuery, usual findFunc, spares []findFunc) finding[netip.Addr] {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan finding[netip.Addr], 1)
	start := func(find findFunc, mayFail bool) {
		running.Go(func() {
			if f := find(ctx, q); mayFail || f.answers.hasRecords() {
				select {
				case first <- f:
				default: // another lookup was faster
				}
			}
		})
	}
	start(usual, true)
	for started := range hedgeRounds * len(spares) {
		select {
		case f := <-first:
			return f
		case <-time.After(hedgeDelay):
			start(spares[started%len(spares)], false)
		}
	}
	return <-first
}

// spares returns a lookup for each name server. The first server comes last, because the usual lookup has asked it
// already. Asking it again makes up for a lost packet.
func (s nameServers) spares() (all []findFunc) {
	for _, server := range rotated(s.Servers, 1) {
		single := s
		single.Servers = []string{server}
		all = append(all, single.findHost)
	}
	return all
}
