package tenants

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// A key's scopes never change. A key with scopes has its own kind of entry, because a node that does not know scopes
// would ignore a further field and admit the key everywhere. Such a node ignores the kind instead, and responds with 401.

func (r *record) keyScopes() routetable.KeyScopes { return routetable.KeyScopes(r.scopes) }

// keyEntry returns the entry that counts for a hash. If the hash has both kinds, the kind with scopes wins.
func (x *index) keyEntry(sum hash) string {
	entry := hashEntry(kindScopedKey, sum)
	if _, exists := x.values.Get(entry); exists {
		return entry
	}
	return hashEntry(kindKey, sum)
}

// writeKey writes a key under the kind that its scopes need.
func (d *draft) writeKey(sum hash, r *record) {
	kind := kindKey
	if len(r.scopes) > 0 {
		kind = kindScopedKey
	}
	d.setHash(kind, sum, r)
}

// deleteKey deletes both kinds of a key. An entry without scopes would otherwise take the place of the deleted entry.
func (d *draft) deleteKey(sum hash) {
	d.setHash(kindKey, sum, nil)
	d.setHash(kindScopedKey, sum, nil)
}

// checkNewScopes refuses a draft that adds keys with scopes while some nodes would reject these keys. It also warns of
// the scopes that no route lists.
func (d *draft) checkNewScopes(checkUpgraded func(feature string) error) error {
	if len(d.newScopes) == 0 {
		return nil
	}
	listed := d.tables[0].Scopes()
	slices.Sort(d.newScopes)
	for _, scopes := range slices.Compact(d.newScopes) {
		for _, scope := range *scopes.List() {
			if !listed[scope] {
				d.warn("no route lists the scope %s, so it admits no request", scope)
			}
		}
	}
	return checkUpgraded("a key with scopes")
}

// checkKeepsFields refuses a page of the export to a client that may drop its scopes or credits, because an import of
// that file would give the keys all rights, or lose the balances. The command and the package api of 0.10.0 do so, and
// have Go's default user agent.
func checkKeepsFields(userAgent string, page api.TenantBatch) error {
	if !strings.HasPrefix(userAgent, "Go-http-client/") {
		return nil
	}
	for _, t := range page.Tenants {
		if slices.ContainsFunc(t.Keys, func(k api.TenantKeyRecord) bool { return k.Scopes != nil }) {
			return api.NewProblem(http.StatusConflict,
				"tenant %s has a key with scopes, which an older client would export with all rights: "+
					"use meshgw 0.11.0 or later, or set a User-Agent if your own program keeps the field scopes",
				t.Name)
		}
		if len(t.Credits) > 0 {
			return api.NewProblem(http.StatusConflict,
				"tenant %s has credits, which an older client would leave out of the export: "+
					"use meshgw 0.11.0 or later, or set a User-Agent if your own program keeps the field credits",
				t.Name)
		}
	}
	return nil
}

func otherScopes(stored *record) error {
	return api.NewProblem(http.StatusConflict,
		"scopes: the key is already stored as %s with %s, and a key's scopes never change: create another key",
		stored.keyName, scopesText(stored.keyScopes()))
}

func scopesText(scopes routetable.KeyScopes) string {
	if scopes == "" {
		return "no scopes"
	}
	return "the scopes " + string(scopes)
}

// followScopes notes a key whose scopes a merge has replaced, which happens if two nodes have added its hash
// independently. The caller holds lookupMu.
func (x *index) followScopes(sum hash, before keyRef) {
	switch now, exists := x.keys[sum]; {
	case !exists || before.owner == nil || now.id != before.id:
		delete(x.rescoped, sum)
	case now.scopes != before.scopes:
		x.rescoped[sum] = before.scopes.Value()
	}
}

// ReplacedScopes describes up to limit valid keys whose scopes this node has seen change.
func (s *Store) ReplacedScopes(limit int) (found []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sum, former := range s.index.rescoped {
		if ref, ok := s.index.key(sum); ok && !s.index.hasExpired(ref) {
			const format = "the key %s of tenant %s was added twice, with %s and with %s, which now apply"
			current := scopesText(ref.scopes.Value())
			found = append(found, fmt.Sprintf(format, ref.name, ref.owner.name, scopesText(former), current))
		}
	}
	slices.Sort(found)
	return found[:min(len(found), limit)]
}
