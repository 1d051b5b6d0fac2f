package keystore

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

const (
	keysInterval   = 10 * time.Minute // between two fetches from an issuer; up to a tenth is added at random
	minInterval    = time.Second      // between two fetches, whatever tokens come
	unknownKeyWait = 5 * time.Second  // how long a token with an unknown key waits for a fetch
	minRetry       = time.Second      // after the first failure; doubles up to maxRetry
	maxRetry       = time.Minute

	// These prefixes begin the names of sources.
	keysPrefix   = "keys "
	usersPrefix  = "users "
	sharedPrefix = "shared "
)

// source is one file or URL. Either keys or users is set.
type source struct {
	location string
	provider loginspec.Provider // how a URL is reached; if it has an issuer, location is its discovery document
	issuer   Issuer             // zero unless the keys are for the admin API
	keys     *auth.Keys
	users    *auth.Users
	isShared bool // keys has a shared secret, which never comes from a URL

	mu       sync.Mutex // guards the fields below
	fetching bool
	fetched  time.Time     // begin of the last attempt
	waiting  chan struct{} // closed when what is fetched from now on is loaded; nil = nobody waits
	due      time.Time     // next fetch of a URL
	quiet    time.Time     // until then, the issuer wants no request, not even for a token with an unknown key
	failures int
	err      error      // why the last attempt failed
	unusable error      // keys that were skipped, as logged last
	weakness string     // why the shared secret is weak
	seen     files.Seen // the file when it was read
	version  uint64     // the version of the secret when it was read

	failingSince time.Time // since when a file or secret has been unusable; only valid while err is set

	set    *auth.KeySet // loaded last; of whoever loads, like copied
	copied bool         // the data directory has it
}

func (s *source) name() string {
	if s.users != nil {
		return usersPrefix + s.location
	}
	if s.isShared {
		return sharedPrefix + s.location
	}
	return keysPrefix + s.identity()
}

func (s *source) isURL() bool {
	return s.keys != nil && !s.isShared && strings.Contains(s.location, "://")
}

// redacted is the location without the query of a URL, which may contain a secret.
func (s *source) redacted() string {
	location, _, hasQuery := strings.Cut(s.location, "?")
	if hasQuery && s.isURL() {
		return location + "?..."
	}
	return s.location
}

// copyName is the file in the data directory that keeps the last response of a URL.
func (s *source) copyName() string {
	sum := sha256.Sum256([]byte(s.identity()))
	return "jwks-" + hex.EncodeToString(sum[:8]) + ".json"
}

func (s *source) ready() bool {
	if s.users != nil {
		return s.users.Ready()
	}
	return s.keys.Ready()
}

// clear makes the source reject all credentials until it is loaded again.
func (s *source) clear() {
	if s.users != nil {
		s.users.Clear()
		return
	}
	s.keys.Clear()
}

func (s *source) lastError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// load parses data and puts it to use. changed = it is another key set than before.
func (s *source) load(data []byte, secret [32]byte) (changed bool, err error) {
	if s.users != nil {
		p, err := auth.ParseUsablePasswords(data)
		if err == nil {
			s.users.Set(p, secret)
		}
		return false, err
	}
	if s.isShared {
		shared, err := parseSharedSecret(s.location, data)
		if err == nil {
			s.keys.Set(shared.KeySet())
			s.weakness = shared.Weakness()
		}
		return false, err
	}
	set, err := auth.ParseKeySet(data)
	if err != nil {
		return false, err
	}
	changed = s.set == nil || !s.set.Equal(set)
	s.set = set
	s.keys.Set(set)
	return changed, nil
}

// readIfChanged reads the file or secret unless it was loaded at the last call and is still the same. The caller
// holds s.mu.
func (s *source) readIfChanged(secrets files.Secrets) (data []byte, changed bool, err error) {
	if files.NamesSecret(s.location) {
		version := secrets.Version(s.location)
		if s.err == nil && version != 0 && version == s.version {
			return nil, false, nil
		}
		s.version = version
		data, err = secrets.Read(s.location, auth.MaxPasswords)
		return data, true, err
	}
	seen := files.Look(s.location)
	if s.err == nil && seen[0] != nil && seen.Equal(s.seen) {
		return nil, false, nil
	}
	s.seen = seen
	data, err = files.Read(s.location, auth.MaxPasswords)
	return data, true, err
}

// claimFetch reports whether a URL is due, or awaited. If so, the caller has to fetch it.
func (s *source) claimFetch(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fetching || now.Before(s.quiet) || (now.Before(s.due) && s.waiting == nil) {
		return false
	}
	s.fetching = true
	return true
}

// await returns a channel that is closed after a fetch that begins from now on, or as soon
// as new keys are loaded.
func (s *source) await() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting = make(chan struct{})
	}
	return s.waiting
}

// begin returns who waits for the fetch that begins now.
func (s *source) begin(now time.Time) (waiting chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fetched = now
	waiting = s.waiting
	s.waiting = nil
	return waiting
}

// loaded tells those who waited for a fetch, and with new keys all others, too.
func (s *source) loaded(waiting chan struct{}, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if waiting != nil {
		close(waiting)
	}
	if changed && s.waiting != nil {
		close(s.waiting)
		s.waiting = nil
	}
}

// pause is how long the next fetch has to wait.
func (s *source) pause(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fetched.Add(minInterval).Sub(now)
}

// schedule sets the time of the next fetch. The caller holds s.mu.
func (s *source) schedule(now time.Time, err error) {
	pause := keysInterval + rand.N(keysInterval/10)
	if err != nil {
		pause = min(minRetry<<min(s.failures, 10), maxRetry)
		s.failures++
	} else {
		s.failures = 0
	}
	if busy, ok := errors.AsType[busyError](err); ok {
		pause = max(pause, min(busy.pause, keysInterval))
		s.quiet = now.Add(pause)
	}
	s.due = now.Add(pause)
}

// isQuiet reports whether the issuer has asked for a pause that has not ended.
func (s *source) isQuiet(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Before(s.quiet)
}

// expire has the source read again at the next opportunity.
func (s *source) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = time.Time{}
	s.seen = nil
}
