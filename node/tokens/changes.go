package tokens

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// keepEnded is how long an expired or revoked token stays in the list.
const keepEnded = 30 * 24 * time.Hour

// Change is the result of a change, which is on this node's disk.
type Change struct {
	api.AdminTokenChange
	entries []string // what another node needs in order to have the change
}

// The errors of the methods below are *api.Problem.

// Create stores a new token. Only the result has its text.
func (s *Store) Create(ask api.AdminTokenRequest, by api.Caller) (Change, error) {
	r, err := newRecord(ask, tokenRoles, by, s.cfg.Now())
	if err != nil {
		return Change{}, err
	}
	if err := s.cfg.CheckUpgraded("a stored admin token"); err != nil {
		return Change{}, err
	}
	secret := newSecret()
	change, err := s.add(keyOf(secret), r)
	if err == nil {
		change.Secret = secret
	}
	return change, err
}

// Trust stores a rule. If an active rule has the same name, role and conditions, Trust returns that rule instead.
func (s *Store) Trust(ask api.AdminRuleRequest, by api.Caller) (Change, error) {
	common := api.AdminTokenRequest{Name: ask.Name, Role: ask.Role, Expires: ask.Expires}
	r, err := newRecord(common, ruleRoles, by, s.cfg.Now())
	if err != nil {
		return Change{}, err
	}
	if r.Trust, err = checkTrust(ask.Trust); err != nil {
		return Change{}, err
	}
	if err := s.cfg.CheckUpgraded("a rule for an identity provider"); err != nil {
		return Change{}, err
	}
	return s.add(keyOf(newSecret()), r)
}

// Expire shortens the lives of the active tokens that ask selects. Tokens that end earlier keep their expiry.
func (s *Store) Expire(ask api.AdminTokenExpiry, by api.Caller) (Change, error) {
	now := s.cfg.Now()
	expires, err := parseExpiry(ask.Expires, now)
	if err != nil {
		return Change{}, invalid("expires", err)
	}
	var selected []token
	var entries []string
	err = s.commit(func() (change []byte, err error) {
		isActive := func(t token) bool { return t.isActive(now) }
		if selected, err = s.selectTokens(ask.Name, ask.ID, "active token or rule", isActive); err != nil {
			return nil, err
		}
		for _, t := range selected {
			if expires != 0 && (t.expires == 0 || expires <= t.expires) {
				entries = append(entries, expiryEntry(t.key, expires))
			}
		}
		if entries == nil {
			return nil, invalid("expires", errors.New("an expiry can only be shortened: create a new token instead"))
		}
		if count, _ := s.Values().Size(); count+len(entries) > maxEntries {
			return nil, errFull()
		}
		return s.prepareMissing(now, entries, nil), nil
	})
	if err != nil {
		return Change{}, err
	}
	return s.report(selected, entries, by.Name, "admin token expiry shortened"), nil
}

// Revoke revokes the tokens that ask selects. That includes expired tokens, because the clock of another node may be
// behind, and revoked tokens, so that the caller can wait for other nodes again.
func (s *Store) Revoke(ask api.AdminTokenRevocation, by api.Caller) (Change, error) {
	now := s.cfg.Now()
	var selected []token
	var entries []string
	err := s.commit(func() (change []byte, err error) {
		selected, err = s.selectTokens(ask.Name, ask.ID, "stored token or rule", func(token) bool { return true })
		for _, t := range selected {
			entries = append(entries, revocationPrefix+t.key)
		}
		return s.prepareMissing(now, entries, strconv.AppendInt(nil, now.Unix(), 10)), err
	})
	if err != nil {
		return Change{}, err
	}
	change := s.report(selected, entries, by.Name, "admin token revoked")
	change.Descendants = describeAll(descendants(s.all(), selected, now), now)
	return change, nil
}

// newSecret returns the text of a token with 256 random bits. A double click selects all of it.
func newSecret() string {
	var random [32]byte
	_, _ = rand.Read(random[:]) // never fails
	return api.AdminTokenPrefix + hex.EncodeToString(random[:])
}

func keyOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// commit makes one change at a time, so that each change's checks see the changes before it.
func (s *Store) commit(prepare func() ([]byte, error)) error {
	err := s.Commit(StateName, prepare)
	if _, isProblem := errors.AsType[*api.Problem](err); err == nil || isProblem {
		return err
	}
	return saved.Problem("admin tokens", err)
}

func (s *Store) add(key string, r *record) (Change, error) {
	content, _ := json.Marshal(r) // its fields always encode
	if len(content) > maxRecord {
		const format = "a rule can have %d KiB, including its CA, and this rule has %d KiB"
		return Change{}, invalid("trust", fmt.Errorf(format, maxRecord>>10, len(content)>>10+1))
	}
	now := r.CreatedAt
	added := token{record: r, key: key}
	err := s.commit(func() ([]byte, error) {
		active := s.matching(func(t token) bool { return t.isActive(now) })
		for _, t := range active {
			switch {
			case t.Name != r.Name:
			case t.Role != r.Role:
				const format = "%s already has the role %s: choose another name, or revoke it first"
				return nil, invalid("role", fmt.Errorf(format, t.Name, t.Role))
			case r.Trust != nil && reflect.DeepEqual(t.Trust, r.Trust):
				added = t
				return nil, nil
			}
		}
		if len(active) >= maxActive {
			const format = "the mesh has the maximum of %d active tokens and rules: revoke some first"
			return nil, api.NewProblem(http.StatusConflict, format, maxActive)
		}
		return s.prepareAdd(now, key, content)
	})
	if err != nil {
		return Change{}, err
	}
	return s.report([]token{added}, []string{tokenPrefix + added.key}, r.CreatedBy, "admin token stored"), nil
}

// prepareAdd writes a record, and deletes the entries that are no longer needed.
func (s *Store) prepareAdd(now time.Time, key string, content []byte) (change []byte, err error) {
	count, size := s.Values().Size()
	for _, entry := range s.obsoleteEntries(now) {
		data, _ := s.Values().Get(entry)
		count--
		size -= len(data)
		change = append(change, s.Values().PrepareClear(now, entry)...)
	}
	if count >= maxEntries || size+len(content) > maxBytes {
		return nil, errFull()
	}
	return append(change, s.Values().PrepareSet(now, tokenPrefix+key, content)...), nil
}

func errFull() error {
	const format = "the stored tokens, expiries and revocations have reached the maximum of %d entries or %d MiB. " +
		"Revoking still works, and tokens are deleted 30 days after they have ended"
	return api.NewProblem(http.StatusConflict, format, maxEntries, maxBytes>>20)
}

// obsoleteEntries returns the entries of the tokens that ended more than keepEnded ago. Another node can get deletions in
// any order, so revocations stay, and so do the expiries of a token whose record alone would still be valid.
func (s *Store) obsoleteEntries(now time.Time) (entries []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	isLongAgo := func(seconds int64) bool { return seconds != 0 && seconds < now.Add(-keepEnded).Unix() }
	hasEnded := func(t token) bool { return isLongAgo(t.expires) || isLongAgo(t.revokedAt) }
	for _, t := range s.index.list(s.index.records, hasEnded) {
		entries = append(entries, tokenPrefix+t.key)
		if isLongAgo(t.Expires) {
			for _, expires := range s.index.expiries[t.key] {
				entries = append(entries, expiryEntry(t.key, expires))
			}
		}
	}
	return entries[:min(len(entries), owned.MaxTombstones)] // the next change deletes more
}

// prepareMissing writes the entries that do not exist yet.
func (s *Store) prepareMissing(now time.Time, entries []string, content []byte) (change []byte) {
	for _, entry := range entries {
		if _, exists := s.Values().Get(entry); !exists {
			change = append(change, s.Values().PrepareSet(now, entry, content)...)
		}
	}
	return change
}

// selectTokens returns the eligible tokens with a name, or only the token with an ID unless id is empty. what describes
// the eligible tokens.
func (s *Store) selectTokens(name, id, what string, isEligible func(token) bool) ([]token, error) {
	if err := checkName(name); err != nil {
		return nil, invalid("name", err)
	}
	selected := s.matching(func(t token) bool { return t.Name == name && (id == "" || t.id() == id) && isEligible(t) })
	if len(selected) > 0 {
		return selected, nil
	}
	selector := "name"
	if id != "" {
		selector = "name and ID"
	}
	const format = "no %s has this %s: see 'meshgw token list'. A token from a tokens file can only be deleted there"
	return nil, api.NewProblem(http.StatusNotFound, format, what, selector)
}

// report logs a change, and returns its tokens as they are now.
func (s *Store) report(selected []token, entries []string, by, message string) Change {
	for i, t := range selected {
		if current, ok := s.find(t.key); ok {
			selected[i] = current
		}
		s.cfg.Log.Info().Str("name", t.Name).Str("id", t.id()).Str("role", t.Role).Str("by", by).Msg(message)
	}
	described := api.AdminTokenChange{Tokens: describeAll(selected, s.cfg.Now())}
	return Change{AdminTokenChange: described, entries: entries}
}

// descendants returns the active tokens that were created with one of the ancestors, directly or through other tokens.
func descendants(all, ancestors []token, now time.Time) (found []token) {
	children := map[string][]token{}
	for _, t := range all {
		children[t.CreatorID] = append(children[t.CreatorID], t)
	}
	for queue := slices.Clone(ancestors); len(queue) > 0; queue = queue[1:] {
		id := queue[0].id()
		queue = append(queue, children[id]...)
		found = append(found, children[id]...)
		delete(children, id)
	}
	return slices.DeleteFunc(found, func(t token) bool { return !t.isActive(now) })
}
