package routetable

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Bounds of a list of scopes. They keep a stored key near 2 KB.
const (
	maxScopes    = 32
	maxScopeName = 64
)

// CheckScopes checks the scopes of an API key or a route. An empty list is an error, because it could be taken for all
// rights or for none.
func CheckScopes(scopes []string) error {
	switch {
	case len(scopes) == 0:
		return errors.New("expected at least one scope, such as orders:read")
	case len(scopes) > maxScopes:
		return fmt.Errorf("expected at most %d scopes, got %d", maxScopes, len(scopes))
	}
	const allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789:._-/"
	for _, scope := range scopes {
		if scope == "" || len(scope) > maxScopeName || strings.Trim(scope, allowed) != "" {
			return fmt.Errorf("expected a scope of 1 to %d letters, digits and :._-/, got %.80q", maxScopeName, scope)
		}
	}
	return nil
}

// KeyScopes are the scopes of a stored API key, sorted and separated by commas. They are empty for a key without scopes.
type KeyScopes string

// NewKeyScopes checks a list of scopes, and removes its repetitions. If list is nil, the key has no scopes.
func NewKeyScopes(list *[]string) (KeyScopes, error) {
	if list == nil {
		return "", nil
	}
	if err := CheckScopes(*list); err != nil {
		return "", err
	}
	return KeyScopes(strings.Join(slices.Compact(slices.Sorted(slices.Values(*list))), ",")), nil
}

// List is the inverse of NewKeyScopes.
func (s KeyScopes) List() *[]string {
	if s == "" {
		return nil
	}
	return new(strings.Split(string(s), ","))
}

// Covers reports whether a key with the scopes s is admitted wherever a key with the other scopes is.
func (s KeyScopes) Covers(other KeyScopes) bool {
	return s == "" || (other != "" && areIn(*other.List(), *s.List()))
}

// Admits reports whether the method accepts a key with these scopes. It does not allocate.
func (k *APIKey) Admits(scopes KeyScopes) bool {
	if scopes == "" {
		return true
	}
	for scope := range strings.SplitSeq(string(scopes), ",") {
		if slices.Contains(k.Scopes, scope) {
			return true
		}
	}
	return false
}

// Scopes returns the set of scopes that the routes list.
func (t *Table) Scopes() map[string]bool {
	listed := map[string]bool{}
	for _, r := range t.rules {
		for i := range r.Auth {
			if method := r.Auth[i].APIKey; method != nil {
				for _, scope := range method.Scopes {
					listed[scope] = true
				}
			}
		}
	}
	return listed
}
