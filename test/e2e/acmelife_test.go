package e2e

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// The authority refuses nonces, takes its time, and wants an account binding. All certificates are
// renewed, while two of three nodes are killed and stopped. That none expires is asserted with
// MESHGW_FULL=1, and in virtual time by TestNoCertificateExpiresWhileNodesRestart in node/certificates.
func TestEveryNameKeepsACertificateWhileNodesRestart(t *testing.T) {
	t.Parallel()
	lifetime, names, restarts := 18*time.Second, make([]string, 5), 2
	if full() {
		lifetime, names, restarts = 4*time.Minute, make([]string, 60), 24
	}
	for i := range names {
		names[i] = fmt.Sprintf("n%d.example", i)
	}
	const secret = "YSBzZWNyZXQgb2YgdGhlIHRlc3QsIDMyIGJ5dGVzIGxv"
	w := newWorld(t)
	binding := map[string]any{"externalAccountBindingRequired": true, "externalAccountMACKeys": map[string]string{"kid": secret}}
	a := w.startAuthorityWith(binding, 1, lifetime, "PEBBLE_WFE_NONCEREJECT=30", "PEBBLE_VA_NOSLEEP=0", "PEBBLE_VA_SLEEPTIME=2")
	file := w.hostsFile(names, upstream(t, "shop").URL)
	flags := func(node int) []string {
		return append(a.flags(node), "--acme-key-id", "kid", "--acme-key", secret)
	}
	first := w.start("a", append(flags(0), "--routes", file)...) // to which all names lead
	nodes := []*process{first, nil, nil}
	start := func(i int) {
		nodes[i] = w.start([]string{"a", "b", "c"}[i], append(flags(i), "--join", first.listen.Gossip)...)
	}
	start(1)
	start(2)
	eventuallyWithin(t, patience+time.Duration(len(names))*time.Second/2, "every node serves every name", func() error { return a.served(names, nodes...) })
	for i := range restarts {
		victim := 1 + i%2
		if i%4 < 2 {
			nodes[victim].kill()
		} else {
			nodes[victim].terminate()
			nodes[victim].endWithin(time.Minute)
		}
		start(victim)
		for end := time.Now().Add(min(lifetime/4, 20*time.Second)); time.Now().Before(end); time.Sleep(time.Second) { // or the mesh is never whole
			// A lifetime of seconds leaves less time for a renewal than the restart of its node takes.
			if err := a.served(names, first); err != nil && (full() || !isExpired(err)) {
				t.Fatalf("after %d restarts: %v", i+1, err)
			}
		}
	}
	renewed := func() error {
		if issued := strings.Count(a.log.String(), "Issued certificate"); issued < 2*len(names) {
			return fmt.Errorf("%d certificates were issued for %d names", issued, len(names))
		}
		return a.served(names, nodes...)
	}
	eventuallyWithin(t, max(lifetime, patience), "every node serves every renewed name", renewed)
}

func isExpired(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired
}
