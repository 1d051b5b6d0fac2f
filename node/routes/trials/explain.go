package trials

import (
	"net/http"
	"net/netip"
	"net/textproto"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/routetable/trial"
)

// previewHeader is the request header that gets the candidate: see dataplane.PreviewHeader.
const previewHeader = "x-meshgw-preview"

// Explain returns the explanation of a request by the table that its client gets. current is that by
// the table in service.
func (t *Trials) Explain(q api.ExplainRequest, current api.Explanation) (api.Explanation, error) {
	var client netip.Addr
	if q.Client != "" {
		var err error
		if client, err = netip.ParseAddr(q.Client); err != nil {
			return current, api.NewProblem(http.StatusBadRequest, "client %q: want an IP address", q.Client)
		}
	}
	t.mu.Lock()
	r := t.running
	if r == nil || r.candidate == nil {
		t.mu.Unlock()
		return current, nil
	}
	known := r.Known
	candidate := r.candidate
	t.mu.Unlock()
	if known.Team != "" && !routes.IsInAreas(candidate, known.Team, q) {
		return current, nil
	}
	on := &api.ExplainedTrial{ID: known.ID(), Share: known.Share.Percent() / 100, Key: string(known.Key)}
	on.Candidate = headerOf(q, previewHeader) == known.PreviewSecret()
	if !on.Candidate && known.Share > 0 {
		hash, ok := hashOf(q, client, known.Key)
		bucket := known.Split(known.Share).Bucket(hash)
		on.Unknown = !ok
		on.Candidate = ok && bucket >= 0 && bucket < trial.CandidateBuckets
	}
	if !on.Candidate {
		current.Trial = on
		return current, nil
	}
	e, err := t.cfg.Routes.ExplainBy(candidate, q)
	if err != nil {
		return current, err
	}
	e.Version = current.Version
	e.Digest = current.Digest
	e.Trial = on
	return e, nil
}

// hashOf returns the hash that decides which table a request gets. It returns false if the request
// does not say enough.
func hashOf(q api.ExplainRequest, client netip.Addr, key trial.Key) (uint64, bool) {
	if key == trial.ByRequest || key == trial.ByTenant {
		return 0, false
	}
	if name := key.Header(); name != "" {
		if value := headerOf(q, name); value != "" {
			return xxhash.Sum64String(value), true
		}
	}
	if !client.IsValid() {
		return 0, false
	}
	return trial.HashAddress(client), true
}

// headerOf returns the value of a header of the request to explain, or "".
func headerOf(q api.ExplainRequest, name string) string {
	for _, line := range q.Headers {
		n, value, _ := strings.Cut(line, ":")
		if textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(n)) == textproto.CanonicalMIMEHeaderKey(name) {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
