package traffic

import (
	"bytes"
	"cmp"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// requestMatcher is a valid filter.
type requestMatcher struct {
	api.RequestFilter
	network              netip.Prefix // invalid if any client matches
	minStatus, maxStatus int          // zero if any status matches
	onlyFailed           bool
	teamPrefix           []byte
}

// compile checks a filter. Errors are *api.Problem.
func compile(f api.RequestFilter) (*requestMatcher, error) {
	q := &requestMatcher{RequestFilter: f, teamPrefix: []byte(f.Team + ".")}
	q.Limit = cmp.Or(f.Limit, api.DefaultListedRequests)
	switch {
	case q.Limit < 1 || q.Limit > api.MaxListedRequests:
		const format = "limit %d: want a number from 1 to %d"
		return nil, api.NewProblem(http.StatusBadRequest, format, f.Limit, api.MaxListedRequests)
	case f.Since < 0 || f.SlowerThan < 0:
		const format = "duration %v: want a positive duration, such as 10m"
		return nil, api.NewProblem(http.StatusBadRequest, format, min(f.Since, f.SlowerThan))
	case f.Status != "" && !q.parseStatus(strings.ToLower(f.Status)):
		const format = "status %q: want a status such as 429, a class such as 5xx, or failed"
		return nil, api.NewProblem(http.StatusBadRequest, format, f.Status)
	case f.Client != "" && !q.parseClient(f.Client):
		const format = "client %q: want an IP address, or a network such as 192.0.2.0/24"
		return nil, api.NewProblem(http.StatusBadRequest, format, f.Client)
	}
	return q, nil
}

func (q *requestMatcher) parseStatus(text string) bool {
	if text == "failed" {
		q.onlyFailed = true
		return true
	}
	digit, isClass := strings.CutSuffix(text, "xx")
	if isClass {
		text = digit + "00"
	}
	status, err := strconv.Atoi(text)
	q.minStatus = status
	q.maxStatus = status
	if isClass {
		q.maxStatus += 99
	}
	return err == nil && status >= 100 && status <= 999
}

func (q *requestMatcher) parseClient(text string) bool {
	if ip, err := netip.ParseAddr(text); err == nil {
		q.network = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	} else {
		q.network, _ = netip.ParsePrefix(text) // invalid after an error
	}
	return q.network.IsValid()
}

func (q *requestMatcher) wantsRegion(region string) bool { return q.Region == "" || q.Region == region }

// matches leaves out requests from other gateways, because the node of the client lists them.
func (q *requestMatcher) matches(s *telemetry.Summary) bool {
	differs := func(wanted string, got []byte) bool { return wanted != "" && wanted != string(got) }
	switch {
	case s.Forwarded, s.Took < q.SlowerThan, q.onlyFailed && !s.Failed, q.HasError && len(s.Error) == 0:
		return false
	case q.Team != "" && !bytes.HasPrefix(s.Route, q.teamPrefix):
		return false
	case q.minStatus > 0 && (s.Status < q.minStatus || s.Status > q.maxStatus):
		return false
	case differs(q.Route, s.Route), differs(q.Upstream, s.Upstream), differs(q.Tenant, s.Tenant),
		differs(q.Error, s.Error):
		return false
	}
	return !q.network.IsValid() || q.network.Contains(s.Client)
}
