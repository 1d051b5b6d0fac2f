package endpointdrains

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/routetable"
)

// scope is what a drain applies to.
type scope struct {
	url      string // see canonical
	upstream string // empty for all upstreams
}

// canonical returns a URL as routetable.Address has it.
func canonical(url string) string { return strings.TrimRight(url, "/") }

// key returns the stored key of a drain. No name of an upstream contains a space, but the path of a socket may.
func (s scope) key() string { return s.upstream + " " + s.url }

// record is the stored value of a drain.
type record struct {
	KeepSessions bool      `json:"keep_sessions,omitempty"`
	Reason       string    `json:"reason,omitempty"`
	By           string    `json:"by"`
	Since        time.Time `json:"since"`

	// RoutesVersion is a version of the route table that had the endpoint when the drain was written.
	RoutesVersion uint64 `json:"routes_version"`

	version uint64 // of the entry in the replicated map
}

func (r record) describe(s scope) api.EndpointDrain {
	return api.EndpointDrain{
		URL:          s.url,
		Upstream:     s.upstream,
		KeepSessions: r.KeepSessions,
		Reason:       r.Reason,
		By:           r.By,
		Since:        r.Since,
	}
}

// index has the drains by their scope. It is immutable once it is published.
type index map[scope]record

func indexOf(values *owned.Map) *index {
	all := index{}
	for key := range values.All() {
		v, version, isFound := values.Find(key)
		upstream, url, isValid := strings.Cut(key, " ")
		if !isFound || !isValid {
			continue
		}
		r := record{version: version}
		_ = json.Unmarshal(v.Content, &r) // a drain applies even if its details are unreadable
		all[scope{url: url, upstream: upstream}] = r
	}
	return &all
}

// Apply implements live.EndpointDrains. A drain only takes requests away, so sessions are kept only if the route table
// and all drains of the endpoint allow them.
func (x *index) Apply(upstream string, a routetable.Address) routetable.Address {
	for _, s := range []scope{{url: a.URL}, {url: a.URL, upstream: upstream}} {
		if r, ok := (*x)[s]; ok {
			a.KeepSessions = r.KeepSessions && !a.IsDrained()
			a.Weight = 0
		}
	}
	return a
}

// list returns the drains, ordered by URL and upstream. The result is never nil.
func (x *index) list() []api.EndpointDrain {
	byName := func(a, b scope) int { return cmp.Or(cmp.Compare(a.url, b.url), cmp.Compare(a.upstream, b.upstream)) }
	all := make([]api.EndpointDrain, 0, len(*x))
	for _, s := range slices.SortedFunc(maps.Keys(*x), byName) {
		all = append(all, (*x)[s].describe(s))
	}
	return all
}
