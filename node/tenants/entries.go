package tenants

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/routetable"
)

// Each fact has an entry of its own, so that concurrent changes of different facts do not overwrite each other.
//
// Each creation of a tenant gets an ID, and its entry is written only once. All other entries of the tenant refer to an
// ID, and count only while that ID exists. A late change can therefore neither bring back a removed tenant, nor affect
// a new tenant with the same name. A tenant has several IDs if nodes have created it independently.
const (
	kindCreation   = "t" // t/NAME/ID has the time, and the first plan, priority, cell and regions
	kindPlan       = "p" // p/NAME/ID has a later plan
	kindPriority   = "q" // q/NAME/ID has a later priority
	kindBillingDay = "b" // b/NAME/ID has the first billing day
	kindNewDay     = "d" // d/NAME/ID has a later billing day, and the dates of the period that was running
	kindQuotas     = "o" // o/NAME/ID has the tenant's own quotas, which may be none
	kindCell       = "c" // c/NAME/ID has a later cell, which may be empty
	kindRegions    = "g" // g/NAME/ID has a later list of regions, which may be empty
	kindSuspension = "s" // s/NAME/ID exists while the tenant is suspended
	kindHistory    = "h" // h/NAME/ID/RANDOM has a change of the plan or the own quotas, or a removal; see history.go
	kindTotal      = "m" // m/NAME/ID/RANDOM has a total of the credits for one limit; see credits.go
	kindKey        = "k" // k/HASH has the tenant, the ID, the key's name, the time and the expiry
	kindRevocation = "r" // r/HASH has the tenant, the key's name and the time; it wins over both kinds of keys

	kindScopedKey = "ks" // ks/HASH is like k/HASH, and also has the key's scopes; it wins over k/HASH
)

// tenantKinds are the kinds of entries that have a name and an ID.
var tenantKinds = []string{
	kindCreation, kindPlan, kindPriority, kindBillingDay, kindNewDay, kindQuotas, kindCell, kindRegions, kindSuspension,
}

// record is the content of an entry. Each kind uses some of the fields.
type record struct {
	tenant   string
	id       uint64
	keyName  string
	plan     string
	priority string
	time     int64  // seconds since 1970
	expires  int64  // seconds since 1970; zero means never
	scopes   []byte // a routetable.KeyScopes

	billingDay   int
	hasNewExpiry bool // an earlier export may have the key with a later expiry

	cell    string
	regions string // separated by commas

	// An import keeps the times at which an operator has written the cell and the regions, in milliseconds since 1970.
	// If they are zero, the entry's version is that time.
	cellTime, regionsTime int64

	from, until int64  // seconds since 1970
	quotas      []byte // see encodeQuotas

	// These are the times of a terms.Change. written is zero if the change is undated, and the others if they equal it.
	written, begins, decided int64

	setting       uint8  // the terms.Setting of an h/ entry
	copiedVersion uint64 // the version of the entry that an h/ entry is a copy of

	limit  string
	total  uint8 // the totalKind of an m/ entry
	amount int64
}

func (r *record) fields() protofields.Message {
	return protofields.Message{
		1:  &r.tenant,
		2:  &r.id,
		3:  &r.keyName,
		4:  &r.plan,
		5:  &r.priority,
		6:  &r.time,
		7:  &r.expires,
		8:  &r.hasNewExpiry,
		9:  &r.billingDay,
		10: &r.cell,
		11: &r.regions,
		12: &r.cellTime,
		13: &r.regionsTime,
		14: &r.scopes,
		20: &r.from,
		21: &r.until,
		22: &r.quotas,
		23: &r.written,
		24: &r.begins,
		25: &r.decided,
		26: &r.setting,
		27: &r.copiedVersion,
		28: &r.limit,
		29: &r.total,
		30: &r.amount,
	}
}

func (r *record) encode() []byte { return r.fields().Append(nil, routetable.MaxName) }

func (r *record) decode(content []byte) error { return r.fields().Read(content, routetable.MaxName) }

func (r *record) hasExpired(now time.Time) bool { return r.expires != 0 && now.Unix() >= r.expires }

func (r *record) changeExpiry(expires int64) {
	r.expires = expires
	r.hasNewExpiry = true
}

// lastSecond is the last time that JSON can express: the end of the year 9999.
const lastSecond = 253_402_300_799

// secondsOf converts a time for a record. Only the zero time becomes zero.
func secondsOf(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return min(max(t.Unix(), 1), lastSecond)
}

func timeOf(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(min(seconds, lastSecond), 0).UTC()
}

// newID returns the ID for a creation. Limits and caches use a tenant's smallest ID. IDs grow with the time, so that a
// sign-up which is repeated at another node does not reset them.
func newID(now time.Time) uint64 {
	return uint64(max(now.UnixMilli(), 1))<<randomBits | rand.Uint64N(1<<randomBits)
}

// randomBits is how many bits of an ID follow its time.
const randomBits = 20

func formatID(id uint64) string { return strconv.FormatUint(id, 16) }

func tenantEntry(kind, name string, id uint64) string { return kind + "/" + name + "/" + formatID(id) }

// hash is the SHA-256 of an API key.
type hash = [sha256.Size]byte

func hashEntry(kind string, sum hash) string {
	return kind + "/" + base64.RawURLEncoding.EncodeToString(sum[:])
}

// hashInEntry reads what hashEntry puts after the kind.
func hashInEntry(text string) (sum hash, ok bool) {
	decoded, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(decoded) != len(sum) {
		return sum, false
	}
	return hash(decoded), true
}

// parseHash reads a hash from a user. The error does not quote the text, which may be a key.
func parseHash(text string) (sum hash, err error) {
	decoded, err := hex.DecodeString(text)
	switch {
	case err != nil || len(decoded) != len(sum):
		return sum, errors.New("expected the SHA-256 of a key in hex, 64 digits")
	case routetable.IsHashOfEmptyKey(hash(decoded)):
		return sum, errors.New("this is the hash of an empty key: check that the script had a key to hash")
	}
	return hash(decoded), nil
}
