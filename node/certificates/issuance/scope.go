package issuance

import (
	"slices"
	"strings"
)

// Scope says for which names a node orders certificates. Nodes report it to each other, because
// their settings and certificate files may differ. It is replicated as JSON. Its lists are sorted.
type Scope struct {
	Select []string `json:"select"`          // names, and words for names of the route table
	Files  []string `json:"files,omitempty"` // names for which the node has certificates from files, which it prefers
	// DNS is true if the node can answer DNS challenges, which wildcards require.
	DNS bool `json:"dns,omitempty"`

	// Replaces is true if the node switches to the new account when the account is replaced.
	Replaces bool `json:"replaces,omitempty"`

	// OnDemand means that the node orders names on demand, because its route table has tls_ask.
	OnDemand bool `json:"on_demand,omitempty"`

	// Unreachable means that the node cannot reach the CA. Its names go to the nodes that have TakesOver.
	Unreachable bool `json:"unreachable,omitempty"`
	TakesOver   bool `json:"takes_over,omitempty"`
}

// Includes reports whether the node orders a certificate for name. words are those of Select
// that select it from the route table.
func (s Scope) Includes(name string, words []string) bool {
	selected := has(s.Select, name) || slices.ContainsFunc(words, func(word string) bool { return has(s.Select, word) })
	canValidate := s.DNS || !strings.HasPrefix(name, "*.")
	return selected && !s.HasFile(name) && canValidate
}

// HasFile reports whether the node has a certificate from a file for name.
func (s Scope) HasFile(name string) bool {
	_, parent, _ := strings.Cut(name, ".")
	return has(s.Files, name) || has(s.Files, "*."+parent)
}

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

// SetScope reports the scope of the node self. It returns whether that is new.
func (s *Store) SetScope(self string, scope Scope) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.put(scopeKind, self, encode(scope))
}

// Scopes returns what the nodes have reported, by name. The map must not be modified.
func (s *Store) Scopes() map[string]Scope {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scopes
}
