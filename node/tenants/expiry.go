package tenants

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/values"
)

// never is how users write that a key does not expire.
const never = "never"

// parseExpiry returns the value for record.expires.
func parseExpiry(text string, now time.Time) (int64, error) {
	if text == "" || text == never {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		at, err = time.Parse(time.DateOnly, text)
	}
	if err != nil {
		lasts, err := values.ParseDuration(text)
		if err != nil {
			return 0, errors.New("expected a duration such as 90d, a date such as 2030-01-31, " +
				"or a time such as 2030-01-31T12:00:00Z")
		}
		at = now.Add(lasts)
	}
	if at.Unix() <= now.Unix() {
		return 0, errors.New("the key would already have expired")
	}
	return secondsOf(at), nil
}

// SetTenantKeyExpiry gives an existing key a new expiry. The key may have expired.
func (s *Store) SetTenantKeyExpiry(
	ctx context.Context, tenant string, r api.TenantKeyExpiry, o api.TenantOptions,
) (api.TenantChange, error) {
	selected, err := selectKey(r.Name, r.SHA256)
	if err != nil {
		return api.TenantChange{}, err
	}
	if r.Expires == "" {
		return api.TenantChange{}, invalid("expires", errors.New("expected a duration, a date, a time, or never"))
	}
	expires, err := parseExpiry(r.Expires, s.cfg.Now())
	if err != nil {
		return api.TenantChange{}, invalid("expires", err)
	}
	var name string
	set := func(d *draft) (err error) {
		name, err = d.setExpiry(tenant, selected, expires)
		return err
	}
	result, err := s.changeTenant(ctx, change{tenant: tenant, TenantOptions: o, fill: set})
	if err != nil {
		return result, err
	}
	result.KeyName = name
	s.cfg.Log.Info().Str("tenant", tenant).Str("name", name).Str("by", o.By.Name).Msg("API key expiry changed")
	return result, nil
}

// setExpiry rewrites the selected keys, and returns their name. Each key keeps its ID, so that it cannot pass to a later
// tenant with the same name.
func (d *draft) setExpiry(tenant string, selected keySelector, expires int64) (name string, err error) {
	a, err := d.changeable(tenant)
	if err != nil {
		return "", err
	}
	keys := slices.DeleteFunc(d.keysOf(a), func(k storedKey) bool { return !selected.matches(k) })
	if len(keys) == 0 {
		return "", unknownKey(tenant)
	}
	hasValidKey := slices.ContainsFunc(keys, func(k storedKey) bool { return !k.hasExpired(d.now) })
	for _, k := range keys {
		if k.hasExpired(d.now) {
			if hasValidKey {
				continue // the name means the valid key
			}
			d.warn("the key %s had expired, and now works again", k.keyName)
		}
		k.changeExpiry(expires)
		d.writeKey(k.sum, &k.record)
	}
	return keys[0].keyName, nil
}
