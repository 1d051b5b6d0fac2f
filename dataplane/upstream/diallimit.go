package upstream

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// dialsAtOnce is the number of concurrent dials to one endpoint when a burst of
// requests begins. While dials take no longer than the first ones, it doubles with each
// round trip, like TCP's slow start (RFC 5681) with the congestion detection of TCP
// Vegas.
//
// Without this limit, a burst that finds no open connection, as after the failure of
// another region, starts so many TLS handshakes at once that none finishes before its
// timeout.
const dialsAtOnce = 8

// dialLimit limits concurrent dials during a burst, which ends when no dial is in
// progress.
type dialLimit struct {
	extra   int           // dials allowed in addition to dialsAtOnce
	fastest time.Duration // duration of the fastest dial of the burst; 0 before the first
}

func (l *dialLimit) max() int { return dialsAtOnce + l.extra }

// observe adapts the limit to the duration of a dial.
func (l *dialLimit) observe(took time.Duration, failed bool) {
	const slack = 10 * time.Millisecond
	switch {
	case failed:
		l.extra /= 2
	case l.fastest == 0 || took < l.fastest:
		l.fastest = took
		l.extra++
	case took <= l.fastest+l.fastest/2+slack:
		l.extra++
	}
}

// dialGrant ends the wait of a request for AcquireDial. It has a connection that has
// become idle, or the error of another request's dial. If both are nil, the request may
// dial.
type dialGrant struct {
	conn *Conn
	err  error
}

// AcquireDial waits until the caller may dial, ctx ends, or left is closed. Without a
// connection and error, the caller may dial and calls ReleaseDial afterwards. The
// connection, if any, has become idle meanwhile, and the endpoint may have closed it.
func (p *Pool) AcquireDial(ctx context.Context, left <-chan struct{}) (*Conn, error) {
	if p.Shared != nil {
		return p.Shared.AcquireDial(ctx, left)
	}
	p.mu.Lock()
	if c := p.popIdle(); c != nil {
		p.mu.Unlock()
		return c, nil
	}
	if p.dialing < p.dialLimit.max() {
		p.dialing++
		p.mu.Unlock()
		return nil, nil // the caller may dial
	}
	turn := make(chan dialGrant, 1)
	p.waitingDials = append(p.waitingDials, turn)
	p.mu.Unlock()
	var err error
	select {
	case t := <-turn:
		return t.conn, t.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-left:
		err = ErrCanceled
	}
	p.mu.Lock()
	i := slices.Index(p.waitingDials, turn)
	if i >= 0 {
		p.waitingDials = slices.Delete(p.waitingDials, i, i+1)
	}
	p.mu.Unlock()
	if i < 0 { // the grant came at the same moment
		switch t := <-turn; {
		case t.conn != nil:
			p.Put(t.conn, time.Now())
		case t.err == nil:
			p.mu.Lock()
			p.dialing--
			p.grantDials()
			p.mu.Unlock()
		}
	}
	return nil, err
}

// ReleaseDial is called after a dial. If it failed and no connection is open, or the
// endpoint is out of service, all requests that wait for AcquireDial fail with the same
// error. With a shared pool they dial themselves, because they may belong to other upstreams.
func (p *Pool) ReleaseDial(took time.Duration, err error, out bool) {
	if p.Shared != nil {
		p.Shared.endDial(took, err != nil)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing--
	p.dialLimit.observe(took, err != nil)
	open := len(p.idle) + p.streams + p.slots - p.dialing - len(p.waitingDials)
	if err != nil {
		open-- // the failed request has a slot, but no connection
	}
	if err != nil && (out || open <= 0) {
		for _, turn := range p.waitingDials {
			turn <- dialGrant{err: err}
		}
		p.waitingDials = nil
	}
	p.continueBurst()
}

// CancelDial is called instead of ReleaseDial if the caller has run out of time. That says nothing about the requests
// that wait for AcquireDial.
func (p *Pool) CancelDial() { cmp.Or(p.Shared, p).endDial(0, true) }

// endDial ends a dial without failing the requests that wait.
func (p *Pool) endDial(took time.Duration, failed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing--
	p.dialLimit.observe(took, failed)
	p.continueBurst()
}

// continueBurst lets waiting requests dial, and resets the limit if no dial is left. The caller holds p.mu.
func (p *Pool) continueBurst() {
	p.grantDials()
	if p.dialing == 0 {
		p.dialLimit = dialLimit{}
	}
}

// grantDials lets waiting requests dial, up to the limit. The caller holds p.mu.
func (p *Pool) grantDials() {
	for len(p.waitingDials) > 0 && p.dialing < p.dialLimit.max() {
		p.dialing++
		p.nextDialer() <- dialGrant{}
	}
}

// nextDialer removes and returns the request that has waited longest. The caller holds
// p.mu.
func (p *Pool) nextDialer() chan<- dialGrant {
	turn := p.waitingDials[0]
	p.waitingDials[0] = nil // the channel may hold a connection
	p.waitingDials = p.waitingDials[1:]
	return turn
}
