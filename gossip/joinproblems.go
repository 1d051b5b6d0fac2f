package gossip

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/stream"
)

const (
	// mismatchExpiry is how long a mismatch is remembered after the last attempt. A node that tries to join repeats its
	// attempt within seconds.
	mismatchExpiry = 2 * time.Minute
	maxMismatches  = 64
)

// A KeyMismatch is an address whose process has no gossip key in common with this node: one
// of them missed a key rotation, or they belong to different meshes.
type KeyMismatch struct {
	IP          string
	Since, Last time.Time // first and last failed handshake
	// Certificate means that the key is not the cause: only one side has a mesh certificate, or one side rejects the
	// other's certificate.
	Certificate bool
}

// An UnreachedSeed is a seed that has never answered since this node started.
type UnreachedSeed struct{ Seed, Reason string }

// joinProblems are reasons why this node and others have not become one mesh. They are
// shown by `meshgw doctor`.
type joinProblems struct {
	mu            sync.Mutex // guards the rest
	keyMismatches map[string]KeyMismatch
	seedErrors    map[string]string // the last error by seed; "" = it has been reached
}

// recordKeyError records a failed call, to or from addr, if the reason was the gossip key or the
// certificates.
func (p *joinProblems) recordKeyError(addr string, err error) {
	host, _, bad := net.SplitHostPort(addr)
	certificate := errors.Is(err, ErrCertificate) || errors.Is(err, stream.ErrUntrusted)
	if (!errors.Is(err, ErrKey) && !certificate) || bad != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	k := p.keyMismatches[host]
	if p.keyMismatches == nil || (len(p.keyMismatches) >= maxMismatches && k.IP == "") {
		p.keyMismatches = map[string]KeyMismatch{}
	}
	if now.Sub(k.Last) > mismatchExpiry {
		k = KeyMismatch{IP: host, Since: now}
	}
	k.Last = now
	k.Certificate = certificate
	p.keyMismatches[host] = k
}

// forgetMismatch forgets an address that has accepted this node's key and certificate, unless the mismatch
// is newer than pause: then it is of another node at the same IP.
func (p *joinProblems) forgetMismatch(addr string, pause time.Duration) {
	host, _, _ := net.SplitHostPort(addr)
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.keyMismatches[host].Last) > pause {
		delete(p.keyMismatches, host)
	}
}

// recordSeed records whether a seed was reached. After one success, later failures are
// ignored.
func (p *joinProblems) recordSeed(seed, reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seedErrors == nil {
		p.seedErrors = map[string]string{}
	}
	if last, known := p.seedErrors[seed]; !known || last != "" {
		p.seedErrors[seed] = reason
	}
}

func (p *joinProblems) recentMismatches(now time.Time) []KeyMismatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []KeyMismatch
	for _, k := range p.keyMismatches {
		if now.Sub(k.Last) <= mismatchExpiry {
			all = append(all, k)
		}
	}
	slices.SortFunc(all, func(a, b KeyMismatch) int { return cmp.Compare(a.IP, b.IP) })
	return all
}

func (p *joinProblems) unreachedSeeds(seeds []string) []UnreachedSeed {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []UnreachedSeed
	for _, seed := range seeds {
		if reason := p.seedErrors[seed]; reason != "" {
			all = append(all, UnreachedSeed{Seed: seed, Reason: reason})
		}
	}
	return all
}

// warningLimiter limits repeated warnings about an address: it allows one when the reason
// changes, and one a minute.
type warningLimiter struct {
	mu   sync.Mutex // guards last
	last map[string]warning
}

type warning struct {
	reason string
	at     time.Time
}

// maxWarnings limits the addresses that are remembered: a host name can resolve to new ones
// again and again.
const maxWarnings = 1024

func (w *warningLimiter) joinFailed(log zerolog.Logger, addr string, err error) {
	w.limit(addr, err.Error(), func() bool {
		log.Warn().Err(err).Str("address", addr).Msg("could not reach a seed or peer; trying again")
		return true
	})
}

// limit calls log if the reason for addr has changed or was last logged a minute ago. log returns false
// if it dropped the warning, which is then allowed again.
func (w *warningLimiter) limit(addr, reason string, log func() bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	last := w.last[addr]
	if last.reason == reason && now.Sub(last.at) < time.Minute {
		return
	}
	if w.last == nil || len(w.last) > maxWarnings {
		w.last = map[string]warning{}
	}
	if log() {
		w.last[addr] = warning{reason: reason, at: now}
	}
}
