package tenants

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// uniqueEntries finds the h/ or the m/ entries of a name. It needs Store.mu.
type uniqueEntries struct {
	entries map[string][]string // by name
	count   int
	sorted  []string // the names; nil until sortedNames is called
}

// newUniqueEntry returns a key that no other change has. With the longest name, it just fits into maxEntry.
func newUniqueEntry(kind, name string, id uint64) string {
	random := base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, rand.Uint64()))
	return tenantEntry(kind, name, id) + "/" + random
}

// parseUniqueEntry reads a key of newUniqueEntry. It returns false for a key of any other kind.
func parseUniqueEntry(kind, entry string) (name string, id uint64, ok bool) {
	rest, hasKind := strings.CutPrefix(entry, kind+"/")
	if !hasKind {
		return "", 0, false
	}
	name, rest, _ = strings.Cut(rest, "/")
	idText, _, _ := strings.Cut(rest, "/")
	id, err := strconv.ParseUint(idText, 16, 64)
	return name, id, err == nil && routetable.IsName(name)
}

// follow notes whether an entry exists.
func (u *uniqueEntries) follow(name, entry string, exists bool) {
	before := len(u.entries[name])
	entries := slices.DeleteFunc(u.entries[name], func(other string) bool { return other == entry })
	if exists {
		entries = append(entries, entry)
	}
	u.count += len(entries) - before
	u.entries[name] = entries
	if len(entries) == 0 {
		delete(u.entries, name)
	}
	if (before == 0) != (len(entries) == 0) {
		u.sorted = nil
	}
}

func (u *uniqueEntries) sortedNames() []string {
	if u.sorted == nil {
		u.sorted = slices.Sorted(maps.Keys(u.entries))
	}
	return u.sorted
}

// loadUnique follows the entries of one kind among some changed entries, which are sorted.
func (x *index) loadUnique(kind string, known *uniqueEntries, changed []string) {
	var names []string
	for _, entry := range changed {
		if name, _, ok := parseUniqueEntry(kind, entry); ok {
			_, exists := x.values.Get(entry)
			known.follow(name, entry, exists)
			names = append(names, name)
		}
	}
	for _, name := range slices.Compact(names) {
		if a := x.find(name); a != nil {
			x.loadAccount(a, a.ids)
		}
	}
}
