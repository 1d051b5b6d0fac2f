package tenants

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
)

// keyPrefix lets secret scanners recognize a generated key.
const keyPrefix = "mgw_"

// newKeyName returns a name for a key that has none. It is not derived from the hash, which readers may not see.
func newKeyName() string { return "key-" + strings.ToLower(rand.Text()[:8]) }

// CreateTenantKey creates an API key, or adds the hash of an existing key.
func (s *Store) CreateTenantKey(
	ctx context.Context, tenant string, r api.TenantKeyRequest, o api.TenantOptions,
) (api.TenantChange, error) {
	key, secret, err := newKey(tenant, r, s.cfg.Now())
	if err != nil {
		return api.TenantChange{}, err
	}
	result, err := s.changeTenant(ctx, change{
		tenant:        tenant,
		TenantOptions: o,
		isExclusive:   secret == "",
		fill:          func(d *draft) error { return d.createKey(&key, r) },
	})
	if err != nil {
		return result, err
	}
	result.Key = secret
	result.KeyName = key.keyName
	s.cfg.Log.Info().
		Str("tenant", tenant).
		Str("name", key.keyName).
		Str("by", o.By.Name).
		Msg("API key created")
	return result, nil
}

// newKey checks a request. Unless the request has a hash, it also generates the key, and returns it as secret.
func newKey(tenant string, r api.TenantKeyRequest, now time.Time) (key storedKey, secret string, err error) {
	key.record = record{tenant: tenant, keyName: cmp.Or(r.Name, newKeyName()), time: secondsOf(now)}
	if !routetable.IsName(key.keyName) {
		return key, "", invalid("name", errName)
	}
	if err := admincalls.CheckNewName(key.keyName); err != nil {
		return key, "", invalid("name", err)
	}
	if key.expires, err = parseExpiry(r.Expires, now); err != nil {
		return key, "", invalid("expires", err)
	}
	scopes, err := routetable.NewKeyScopes(r.Scopes)
	if err != nil {
		return key, "", invalid("scopes", err)
	}
	key.scopes = []byte(scopes)
	if r.SHA256 == "" {
		secret = keyPrefix + rand.Text()
		key.sum = auth.HashKey([]byte(secret))
	} else if key.sum, err = parseHash(r.SHA256); err != nil {
		return key, "", invalid("sha256", err)
	}
	return key, secret, nil
}

// createKey adds a key. If the tenant already has its hash, the request is a repetition, and key gets the stored name.
func (d *draft) createKey(key *storedKey, r api.TenantKeyRequest) error {
	a, err := d.changeable(key.tenant)
	if err != nil {
		return err
	}
	keys := d.keysOf(a)
	if i := slices.IndexFunc(keys, func(k storedKey) bool { return k.sum == key.sum }); i >= 0 {
		return d.repeatKey(key, keys[i], r)
	}
	if err := d.checkKeyIsNew("sha256", key.sum); err != nil {
		return err
	}
	kept := 0
	for _, k := range keys {
		isNamesake := k.keyName == key.keyName
		switch {
		case k.hasExpired(d.now) && (isNamesake || len(keys) >= maxKeysPerTenant):
			d.dropExpiredKey(k)
		case isNamesake:
			return api.NewProblem(http.StatusConflict,
				"tenant %s already has a key named %s: revoke it, or choose another name", key.tenant, key.keyName)
		default:
			kept++
		}
	}
	if kept >= maxKeysPerTenant {
		return tooManyKeys(key.tenant)
	}
	d.dropEndedRevocations(1)
	d.addKey(*key, a.ids)
	return nil
}

// dropExpiredKey frees the name and the place of a key. If the key has scopes or a changed expiry, it is revoked, because
// an old file would otherwise add it again without scopes or with its former expiry.
func (d *draft) dropExpiredKey(k storedKey) {
	if k.hasNewExpiry || len(k.scopes) > 0 {
		d.revoke(k.sum, record{tenant: k.tenant, keyName: k.keyName, time: secondsOf(d.now)})
		return
	}
	d.deleteKey(k.sum)
}

func (d *draft) repeatKey(key *storedKey, stored storedKey, r api.TenantKeyRequest) error {
	if r.Name != "" && r.Name != stored.keyName {
		return api.NewProblem(http.StatusConflict,
			"sha256: tenant %s already has this key, under the name %s", key.tenant, stored.keyName)
	}
	if key.keyScopes() != stored.keyScopes() {
		return otherScopes(&stored.record)
	}
	if key.expires != stored.expires {
		d.warn("the tenant already has this key, and its expiry was not changed: use 'meshgw tenant key expire'")
	}
	key.keyName = stored.keyName
	d.relied = append(d.relied, d.keyEntry(key.sum))
	return nil
}

func tooManyKeys(tenant string) error {
	return api.NewProblem(http.StatusConflict,
		"nothing was changed, because tenant %s can have at most %d keys: revoke some first", tenant, maxKeysPerTenant)
}

// checkKeyIsNew returns an error if a key is revoked or in use.
func (d *draft) checkKeyIsNew(field string, sum hash) error {
	if d.isBarred(sum, d.tables) {
		return api.NewProblem(http.StatusConflict,
			"%s: this key was revoked, and cannot be added again for 90 days", field)
	}
	return d.checkHashIsFree(field, sum, "")
}

// checkHashIsFree returns an error if a stored tenant or a tenant of the route table has a key. It does not name that
// tenant. moving is the name of a tenant of the route table that may have the key, or empty.
func (d *draft) checkHashIsFree(field string, sum hash, moving string) error {
	_, isStored := d.key(sum)
	owner := keyOwnerInTables(d.tables, sum)
	if isStored || (owner != nil && owner.Name != moving) {
		return api.NewProblem(http.StatusConflict, "%s: another tenant has this key", field)
	}
	return nil
}

// addKey writes a key that is not revoked, or whose revocation has ended.
func (d *draft) addKey(key storedKey, ids []uint64) {
	key.id = ids[0]
	d.setHash(kindRevocation, key.sum, nil)
	d.deleteKey(key.sum) // the hash may be left from a removed tenant, with the other kind
	d.writeKey(key.sum, &key.record)
	if len(key.scopes) > 0 {
		d.newScopes = append(d.newScopes, key.keyScopes())
	}
}

// RevokeTenantKey revokes an API key. It succeeds for a key that is already revoked, so that a caller can repeat
// it until all nodes have confirmed.
func (s *Store) RevokeTenantKey(
	ctx context.Context, tenant string, r api.TenantKeyRevocation, o api.TenantOptions,
) (api.TenantChange, error) {
	selected, err := selectKey(r.Name, r.SHA256)
	if err != nil {
		return api.TenantChange{}, err
	}
	var name string
	revoke := func(d *draft) (err error) {
		name, err = d.revokeKeys(tenant, selected)
		return err
	}
	result, err := s.changeTenant(ctx, change{tenant: tenant, TenantOptions: o, endsAccess: true, fill: revoke})
	if err != nil {
		return result, err
	}
	result.KeyName = name
	s.cfg.Log.Info().Str("tenant", tenant).Str("name", name).Str("by", o.By.Name).Msg("API key revoked")
	return result, nil
}

// keySelector selects the keys with a name, or the key with a hash if the name is empty.
type keySelector struct {
	name string
	sum  hash
}

func selectKey(name, sha256 string) (keySelector, error) {
	if (name == "") == (sha256 == "") {
		return keySelector{}, api.NewProblem(http.StatusUnprocessableEntity, "expected exactly one of name and sha256")
	}
	if name != "" {
		return keySelector{name: name}, nil
	}
	sum, err := parseHash(sha256)
	if err != nil {
		return keySelector{}, invalid("sha256", err)
	}
	return keySelector{sum: sum}, nil
}

func (s keySelector) matches(k storedKey) bool {
	if s.name != "" {
		return k.keyName == s.name
	}
	return k.sum == s.sum
}

func unknownKey(tenant string) error {
	return api.NewProblem(http.StatusNotFound,
		"tenant %s has no such key; 'meshgw tenant show %[1]s' lists the names of its keys", tenant)
}

// revokeKeys revokes the selected keys, and returns their name.
func (d *draft) revokeKeys(tenant string, selected keySelector) (revokedName string, err error) {
	a, err := d.existing(tenant)
	if err != nil {
		return "", err
	}
	for _, k := range d.keysOf(a) {
		if selected.matches(k) {
			d.revoke(k.sum, record{tenant: tenant, keyName: k.keyName, time: secondsOf(d.now)})
			revokedName = k.keyName
		}
	}
	if revokedName != "" {
		d.dropEndedRevocations(1)
		return revokedName, nil
	}
	sum := selected.sum
	if selected.name != "" {
		sum = d.lastRevoked[keyName{tenant, selected.name}]
	}
	earlier, ok := d.revoked[sum]
	if !ok || earlier.tenant != tenant {
		return "", unknownKey(tenant)
	}
	if selected.name != "" {
		d.warn("nothing new was revoked: this node knows only an earlier key named %s, which was revoked at %s. "+
			"If there is a newer key with this name, repeat the revocation at another node",
			earlier.key, timeOf(earlier.time).Format(time.RFC3339))
	}
	d.relied = append(d.relied, hashEntry(kindRevocation, sum))
	return earlier.key, nil
}

func (d *draft) revoke(sum hash, r record) {
	d.deleteKey(sum)
	d.setHash(kindRevocation, sum, &r)
}

// dropEndedRevocations deletes revocations whose time is over. It looks at a few random revocations for each of the
// entries that the change adds. That keeps the ended ones a small share, without a timer or a scan.
func (d *draft) dropEndedRevocations(added int) {
	const samplesPerEntry = 16
	left := min(samplesPerEntry*added, api.MaxTenantBatch)
	for sum := range d.revoked {
		if left == 0 {
			return
		}
		left--
		if _, isDrafted := d.writes[hashEntry(kindRevocation, sum)]; !isDrafted && !d.isBarred(sum, d.tables) {
			d.setHash(kindRevocation, sum, nil)
			d.deleteKey(sum) // a node that did not know the revocation may have added the key again
		}
	}
}
