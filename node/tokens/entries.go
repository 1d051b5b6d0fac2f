package tokens

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
)

// A token, each later expiry and the revocation are separate entries, and none of them is ever changed. A merge can
// therefore only take access away from a known token, in whatever order the entries arrive. The revocation wins, and
// then the earliest expiry.
//
// KEY is the token's SHA-256 in hexadecimal. For a rule, it is random.
const (
	tokenPrefix      = "t/" // t/KEY has a record in JSON.
	expiryPrefix     = "e/" // e/KEY/SECONDS is empty. SECONDS count from 1970.
	revocationPrefix = "r/" // r/KEY has the time of the revocation, in seconds since 1970.
)

// idLength is the number of leading characters of a key that users see as the ID.
const idLength = 8

// record is what was decided when a token or rule was created. It is immutable.
type record struct {
	Name      string          `json:"name"`
	Role      string          `json:"role"`
	CreatedBy string          `json:"by"`
	CreatorID string          `json:"by_id,omitempty"` // the ID of the stored token or rule that CreatedBy used
	CreatedAt time.Time       `json:"at"`
	Expires   int64           `json:"expires,omitempty"` // in seconds since 1970; zero means never
	Trust     *api.AdminTrust `json:"trust,omitempty"`   // nil unless this is a rule
}

// token is a token or rule, with the effect of all its entries.
type token struct {
	*record
	key       string
	expires   int64 // the earliest expiry; zero means never
	isRevoked bool
	revokedAt int64
}

func (t token) id() string { return t.key[:idLength] }

func (t token) state(now time.Time) string {
	switch {
	case t.isRevoked:
		return api.AdminTokenRevoked
	case t.expires != 0 && now.Unix() >= t.expires:
		return api.AdminTokenExpired
	}
	return api.AdminTokenActive
}

func (t token) isActive(now time.Time) bool { return t.state(now) == api.AdminTokenActive }

func (t token) describe(now time.Time) api.AdminToken {
	shown := api.AdminToken{
		Name:      t.Name,
		ID:        t.id(),
		Role:      t.Role,
		State:     t.state(now),
		CreatedBy: t.CreatedBy,
		CreatedAt: t.CreatedAt,
		Trust:     t.Trust,
	}
	if t.expires != 0 {
		shown.Expires = time.Unix(t.expires, 0).UTC()
	}
	return shown
}

func describeAll(all []token, now time.Time) []api.AdminToken {
	shown := make([]api.AdminToken, 0, len(all))
	for _, t := range all {
		shown = append(shown, t.describe(now))
	}
	return shown
}

func expiryEntry(key string, expires int64) string {
	return expiryPrefix + key + "/" + strconv.FormatInt(expires, 10)
}

// index has the decoded entries, by the key of their token. It ignores entries that it cannot decode.
type index struct {
	records     map[string]*record
	rules       map[string]*record // the records that are rules
	expiries    map[string][]int64
	revocations map[string]int64
}

func newIndex() *index {
	return &index{
		records:     map[string]*record{},
		rules:       map[string]*record{},
		expiries:    map[string][]int64{},
		revocations: map[string]int64{},
	}
}

// update reads an entry that was added to values or deleted from them.
func (x *index) update(values *owned.Map, entry string) {
	v, _, exists := values.Find(entry)
	if key, ok := strings.CutPrefix(entry, tokenPrefix); ok {
		x.updateRecord(key, v.Content)
	} else if rest, ok := strings.CutPrefix(entry, expiryPrefix); ok {
		x.updateExpiry(rest, exists)
	} else if key, ok := strings.CutPrefix(entry, revocationPrefix); ok && exists {
		x.revocations[key], _ = strconv.ParseInt(string(v.Content), 10, 64) // it counts even without a time
	}
}

func (x *index) updateRecord(key string, content []byte) {
	delete(x.records, key)
	delete(x.rules, key)
	r := new(record)
	if len(key) < idLength || json.Unmarshal(content, r) != nil {
		return
	}
	x.records[key] = r
	if r.Trust != nil {
		x.rules[key] = r
	}
}

func (x *index) updateExpiry(keyAndTime string, exists bool) {
	key, seconds, _ := strings.Cut(keyAndTime, "/")
	expires, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || expires <= 0 {
		return
	}
	x.expiries[key] = slices.DeleteFunc(x.expiries[key], func(known int64) bool { return known == expires })
	if exists {
		x.expiries[key] = append(x.expiries[key], expires)
	} else if len(x.expiries[key]) == 0 {
		delete(x.expiries, key)
	}
}

func (x *index) find(key string) (token, bool) {
	r, ok := x.records[key]
	if !ok {
		return token{}, false
	}
	t := token{record: r, key: key, expires: r.Expires}
	t.revokedAt, t.isRevoked = x.revocations[key]
	for _, expires := range x.expiries[key] {
		if t.expires == 0 || expires < t.expires {
			t.expires = expires
		}
	}
	return t, true
}

// list returns the tokens among records that isWanted accepts, ordered by name and then by age.
func (x *index) list(records map[string]*record, isWanted func(token) bool) (all []token) {
	for key := range records {
		if t, _ := x.find(key); isWanted(t) {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b token) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.key, b.key))
	})
	return all
}
