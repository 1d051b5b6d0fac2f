package cache

import (
	"slices"
	"strings"
)

// purge selects responses. It is also the stored and gossiped form, so fields that a newer version adds are ignored.
type purge struct {
	// Routes are the names of the routes. If there are none, the purge is for all routes.
	Routes []string `json:"routes,omitempty"`

	// A response has to match one element of these lists, unless all lists are empty. URLs and prefixes are
	// HOST/PATH?QUERY, in which the host and the query are optional.
	URLs     []string `json:"urls,omitempty"`
	Prefixes []string `json:"prefixes,omitempty"`
	Tags     []string `json:"tags,omitempty"`

	// Replaces has the IDs of the purges that this purge summarizes. A node that has applied them all skips it.
	Replaces []string `json:"replaces,omitempty"`
}

// selection is an index of several purges by route. Testing a response against it takes about the same time for any
// number of purges. The empty name is for all routes.
type selection map[string]*selectors

// selectors are what a selection removes from one route.
type selectors struct {
	everything bool
	urls       map[url]bool
	prefixes   map[string][]string // by host; sorted, and no element begins with another element
	tags       map[string]bool
}

// newSelection indexes purges. rules says which query parameters the routes ignore.
func newSelection(all []*purge, rules rulesByName) selection {
	s := selection{}
	for _, p := range all {
		routes := p.Routes
		if len(routes) == 0 {
			routes = []string{""}
		}
		for _, name := range routes {
			if s[name] == nil {
				s[name] = &selectors{urls: map[url]bool{}, prefixes: map[string][]string{}, tags: map[string]bool{}}
			}
			s[name].add(p, rules.ignoredQueries(name))
		}
	}
	for _, route := range s {
		for host, prefixes := range route.prefixes {
			route.prefixes[host] = shortestPrefixes(prefixes)
		}
	}
	return s
}

func (s *selectors) add(p *purge, ignoredQueries []patterns) {
	s.everything = s.everything || len(p.URLs)+len(p.Prefixes)+len(p.Tags) == 0
	for _, text := range withBarePaths(p.URLs...) {
		host, path, query := parseSelector(text)
		s.urls[newURL(host, path, query)] = true
		for _, ignored := range ignoredQueries {
			kept, _ := withoutParameters(query, ignored)
			s.urls[newURL(host, path, kept)] = true
		}
	}
	for _, text := range withBarePaths(p.Prefixes...) {
		host, path, query := parseSelector(text)
		u := newURL(host, path, query)
		if len(query) == 0 && strings.HasSuffix(text, "?") {
			s.urls[u] = true // a URL with an empty query is stored without its question mark
			u.target += "?"
		}
		s.prefixes[u.host] = append(s.prefixes[u.host], u.target)
	}
	for _, tag := range p.Tags {
		s.tags[tag] = true
	}
}

// shortestPrefixes sorts prefixes, and leaves out each prefix that a shorter prefix covers.
func shortestPrefixes(prefixes []string) (kept []string) {
	slices.Sort(prefixes)
	for _, prefix := range prefixes {
		if len(kept) == 0 || !strings.HasPrefix(prefix, kept[len(kept)-1]) {
			kept = append(kept, prefix)
		}
	}
	return kept
}

func (s selection) matches(at *place, e *entry) bool {
	return s[at.route].match(at.url, e.tags) || s[""].match(at.url, e.tags)
}

// match returns false if s is nil.
func (s *selectors) match(u url, tags []string) bool {
	if s == nil {
		return false
	}
	return s.everything ||
		s.urls[u] || s.urls[url{target: u.target}] ||
		beginsWithOneOf(u.target, s.prefixes[u.host]) || beginsWithOneOf(u.target, s.prefixes[""]) ||
		slices.ContainsFunc(tags, func(tag string) bool { return s.tags[tag] })
}

// beginsWithOneOf takes a result of shortestPrefixes, in which only the predecessor of target can be its prefix.
func beginsWithOneOf(target string, prefixes []string) bool {
	at, found := slices.BinarySearch(prefixes, target)
	return found || (at > 0 && strings.HasPrefix(target, prefixes[at-1]))
}
