package tenants

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// addRevocation revokes a key, which the mesh need not have.
func (im *importer) addRevocation(r api.RevokedKey) error {
	sum, err := parseHash(r.SHA256)
	switch {
	case err != nil:
		return invalid("sha256", err)
	case r.Tenant != "" && !routetable.IsName(r.Tenant):
		return invalid("tenant", errName)
	case r.Name != "" && !routetable.IsName(r.Name):
		return invalid("name", errName)
	case im.isBarred(sum, im.tables):
		im.relied = append(im.relied, hashEntry(kindRevocation, sum))
		return nil
	}
	if _, isRepeated := im.revoking[sum]; isRepeated {
		return nil
	}
	if _, isStored := im.key(sum); !isStored && !im.mayMove && keyOwnerInTables(im.tables, sum) != nil {
		return api.NewProblem(http.StatusForbidden,
			"sha256: a tenant of the route table has this key, so revoking it needs the role write")
	}
	now := secondsOf(im.now)
	revoked := min(cmp.Or(secondsOf(r.Revoked), now), now)
	if (revocation{time: revoked}).hasEnded(im.now) {
		revoked = now // otherwise a later batch of the same file could add the key
	}
	im.revoke(sum, record{tenant: r.Tenant, keyName: r.Name, time: revoked})
	im.revoking[sum] = r.Name
	im.result.Revoked++
	im.report(api.ImportKeyRevoked, r.Tenant, r.Name, "")
	return nil
}

// addKeys adds the keys of a record to a tenant with the given IDs.
func (im *importer) addKeys(at place, t api.TenantRecord, ids []uint64) {
	taken := map[string]bool{} // the names of the tenant's keys
	count := 0
	for _, k := range im.keysOf(im.find(t.Name)) {
		if _, isRevoked := im.revoking[k.sum]; !isRevoked {
			taken[k.keyName] = true
			count++
		}
	}
	var valid, expired []storedKey
	for i, k := range t.Keys {
		key, isNew, err := im.checkKey(t.Name, k)
		switch {
		case err != nil:
			im.reject(at.ofKey(i), err)
		case isNew && key.hasExpired(im.now):
			expired = append(expired, key)
		case isNew:
			valid = append(valid, key)
		}
	}
	added := slices.Concat(valid, expired) // a valid key has the first claim to a name
	if len(added) > 0 && count+len(added) > maxKeysPerTenant {
		im.reject(at, tooManyKeys(t.Name))
		return
	}
	im.makeNamesUnique(added, taken)
	for _, key := range added {
		im.addKey(key, ids)
		im.result.Keys++
	}
}

// makeNamesUnique adds a number to each name that is taken, and reports the keys as added.
func (im *importer) makeNamesUnique(keys []storedKey, taken map[string]bool) {
	var namesakes []*storedKey
	for i := range keys {
		key := &keys[i]
		if taken[key.keyName] {
			namesakes = append(namesakes, key)
			continue
		}
		im.report(api.ImportKeyAdded, key.tenant, key.keyName, "")
		key.keyName = cmp.Or(key.keyName, newKeyName())
		taken[key.keyName] = true
	}
	for _, key := range namesakes {
		wanted := key.keyName
		for n := 2; taken[key.keyName]; n++ {
			suffix := "-" + strconv.Itoa(n)
			key.keyName = wanted[:min(len(wanted), routetable.MaxName-len(suffix))] + suffix
		}
		taken[key.keyName] = true
		im.report(api.ImportKeyAdded, key.tenant, key.keyName, "")
		im.report(api.ImportKeyRenamed, key.tenant, key.keyName, "instead of "+wanted)
	}
}

// checkKey returns the key to add. isNew is false if the key is revoked, or if the tenant already has it.
func (im *importer) checkKey(tenant string, k api.TenantKeyRecord) (key storedKey, isNew bool, err error) {
	sum, err := parseHash(k.SHA256)
	switch {
	case err != nil:
		return key, false, invalid("sha256", err)
	case k.Name != "" && !routetable.IsName(k.Name):
		return key, false, invalid("name", errName)
	case im.hashes[sum]:
		return key, false, invalid("sha256", errors.New("the import has this key twice"))
	}
	scopes, err := routetable.NewKeyScopes(k.Scopes)
	if err != nil {
		return key, false, invalid("scopes", err)
	}
	im.hashes[sum] = true
	if name, isRevoking := im.revoking[sum]; isRevoking || im.isBarred(sum, im.tables) {
		skipped := api.SkippedKey{Tenant: tenant, Name: cmp.Or(k.Name, name, im.revoked[sum].key)}
		im.result.Skipped = append(im.result.Skipped, skipped)
		return key, false, nil
	}
	if ref, isStored := im.key(sum); isStored && ref.owner.name == tenant {
		return key, false, im.updateKey(sum, k, scopes)
	}
	moving := ""
	if im.mayMove {
		moving = tenant
	}
	if err := im.checkHashIsFree("sha256", sum, moving); err != nil {
		return key, false, err
	}
	r := record{tenant: tenant, keyName: k.Name, scopes: []byte(scopes)}
	r.time = secondsOf(cmp.Or(k.Created, im.now))
	r.expires = secondsOf(k.Expires)
	return storedKey{r, sum}, true, nil
}

// updateKey compares a stored key with its record. It never extends the expiry, so that an old export revives no key.
// It fails if the key would keep a right that the record denies it.
func (im *importer) updateKey(sum hash, k api.TenantKeyRecord, scopes routetable.KeyScopes) error {
	entry := im.keyEntry(sum)
	im.relied = append(im.relied, entry)
	stored, _ := im.read(entry)
	if !scopes.Covers(stored.keyScopes()) {
		return otherScopes(&stored)
	}
	if scopes != stored.keyScopes() {
		im.report(api.ImportScopesKept, stored.tenant, stored.keyName,
			fmt.Sprintf("has %s, but the import has %s", scopesText(stored.keyScopes()), scopesText(scopes)))
	}
	if k.Name != "" && k.Name != stored.keyName {
		im.report(api.ImportKeyNameKept, stored.tenant, stored.keyName, "the import says "+k.Name)
	}
	expires := secondsOf(k.Expires)
	switch {
	case expires == stored.expires:
	case expires != 0 && (stored.expires == 0 || expires < stored.expires):
		im.report(api.ImportExpiryShortened, stored.tenant, stored.keyName,
			fromTo(expiryText(stored.expires), expiryText(expires)))
		stored.changeExpiry(expires)
		im.writeKey(sum, &stored)
	default:
		im.report(api.ImportExpiryKept, stored.tenant, stored.keyName,
			fmt.Sprintf("expires %s, but the import says %s", expiryText(stored.expires), expiryText(expires)))
	}
	return nil
}

func expiryText(seconds int64) string {
	if seconds == 0 {
		return never
	}
	return timeOf(seconds).Format(time.RFC3339)
}
