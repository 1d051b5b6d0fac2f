package keystore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
)

// fileInterval is how often files are checked for changes.
const fileInterval = 2 * time.Second

// replaceTime is how long a file may be unusable while a program replaces it. The next regular check comes later.
const replaceTime = fileInterval / 2

// Store loads what clients are authenticated with: key sets of token issuers and password
// files. Keys from a URL stay in use while their issuer does not respond. A file or secret counts as it
// is now: while it is missing or unusable, and before the first load, its method rejects all credentials.
type Store struct {
	dir    *datadir.Dir
	log    zerolog.Logger
	fetch  func(ctx context.Context, address string) ([]byte, error)
	secret [32]byte

	secrets files.Secrets // finds the secrets that are stored in the mesh
	wakeup  chan struct{}
	blocked func(netip.AddrPort) bool

	staleAdded chan struct{} // staleCopies has new entries
	copyMu     sync.Mutex    // held while copies are written or removed; never taken while mu is held, since a disk can hang

	mu          sync.Mutex // guards the fields below
	sources     map[string]*source
	staleCopies map[string]bool // files of the data directory that have to be removed
}

// New returns an empty Store. blocked reports the addresses that keys may not be fetched
// from.
func New(dir *datadir.Dir, blocked func(netip.AddrPort) bool, log zerolog.Logger) *Store {
	s := &Store{
		dir:         dir,
		log:         log,
		fetch:       newFetcher(blocked).fetch,
		blocked:     blocked,
		wakeup:      make(chan struct{}, 1),
		staleAdded:  make(chan struct{}, 1),
		sources:     map[string]*source{},
		staleCopies: map[string]bool{},
	}
	_, _ = rand.Read(s.secret[:]) // never fails
	return s
}

// UseSecrets sets where secrets of the mesh are found that are named instead of files. It has to be called
// before Keys and Users.
func (s *Store) UseSecrets(secrets files.Secrets) { s.secrets = secrets }

// Keys returns the keys of a file or URL. They are loaded at once or soon.
func (s *Store) Keys(location string) *auth.Keys {
	return s.source(&source{location: location, keys: new(auth.Keys)}).keys
}

// SharedSecret returns the keys for tokens that are signed with the secret in a file or in a secret of the mesh.
func (s *Store) SharedSecret(location string) *auth.Keys {
	return s.source(&source{location: location, keys: new(auth.Keys), isShared: true}).keys
}

// Users returns the users of a password file.
func (s *Store) Users(file string) *auth.Users {
	return s.source(&source{location: file, users: new(auth.Users)}).users
}

// source returns the source with the name of added, which is added if there is none. A
// file is read at once. For a URL, the copy of an earlier run is used until the first
// fetch.
func (s *Store) source(added *source) *source {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.sources[added.name()]; known != nil {
		return known
	}
	s.sources[added.name()] = added
	if !added.isURL() {
		s.reloadIfChanged(added)
		return added
	}
	u, err := url.Parse(added.location)
	isCleartext := err == nil && u.Scheme == "http"
	if isCleartext && !settings.Loopback(net.JoinHostPort(u.Hostname(), "80")) {
		s.log.Warn().
			Str("source", added.redacted()).
			Msg("signing keys are fetched without TLS: an attacker on the network could replace them and forge tokens. Use an https URL")
	}
	if data, err := s.dir.Read(added.copyName()); err == nil && data != nil && !s.staleCopies[added.copyName()] {
		if _, err := added.load(data, s.secret); err != nil {
			s.dir.SetAside(added.copyName(), err)
		} else {
			added.copied = true
		}
	}
	added.keys.ReloadBy(func() { s.awaitFetch(added) })
	loop.Wake(s.wakeup)
	return added
}

// nameOf returns the name of the source that an authentication method needs; "" for none.
func nameOf(a routetable.Auth) string {
	switch {
	case a.JWT != nil && a.JWT.Secret != "":
		return sharedPrefix + a.JWT.Secret
	case a.JWT != nil:
		return keySource(a.JWT.JWKS, a.JWT.Provider()).name()
	case a.Basic != nil:
		return usersPrefix + a.Basic.File
	}
	return ""
}

// Retain drops the sources that none of the tables uses, with their copies on disk. Otherwise
// a withdrawn key could become valid again with a later route.
func (s *Store) Retain(tables ...*routetable.Table) {
	used := map[string]bool{}
	for _, table := range tables {
		for _, rule := range table.CompiledRoutes() {
			for _, a := range rule.Auth {
				used[nameOf(a)] = true
			}
		}
	}
	s.drop(func(known *source) bool { return !known.isIssuer() && !used[known.name()] })
}

// drop removes sources, with their copies on disk.
func (s *Store) drop(isUnused func(*source) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, source := range s.sources {
		if !isUnused(source) {
			continue
		}
		delete(s.sources, name)
		if source.isURL() {
			s.staleCopies[source.copyName()] = true
			loop.Wake(s.staleAdded)
		}
	}
}

// MissingFor returns a message for each source that rule needs and that is not loaded yet.
func (s *Store) MissingFor(rule *routetable.CompiledRoute) []string {
	var all []string
	for _, a := range rule.Auth {
		s.mu.Lock()
		source := s.sources[nameOf(a)]
		s.mu.Unlock()
		if source != nil && !source.ready() {
			const format = "auth by %s accepts no request, because it is not loaded: %v"
			all = append(all, fmt.Sprintf(format, source.redacted(), cmp.Or(source.lastError(), errNotRead)))
		}
	}
	return all
}

var errNotRead = errors.New("not read yet")

// Problems returns a sorted message for each password file that is in use although some of its lines are not.
func (s *Store) Problems() (all []string) {
	for _, source := range s.all() {
		if source.users == nil {
			continue
		}
		if err := source.users.Unusable(); err != nil {
			all = append(all, fmt.Sprintf("auth by %s rejects some users: %v", source.location, err))
		}
	}
	slices.Sort(all)
	return all
}

// Run checks files and fetches from URLs until ctx ends.
func (s *Store) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.removeLoop(ctx) })
	tick := time.NewTicker(fileInterval)
	defer tick.Stop()
	for {
		for _, source := range s.all() {
			switch {
			case !source.isURL():
				s.reloadIfChanged(source)
			case source.claimFetch(time.Now()):
				running.Go(func() { s.refresh(ctx, source) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.wakeup:
		}
	}
}

func (s *Store) all() []*source {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.sources))
}

// Reload has everything read again soon.
func (s *Store) Reload() {
	for _, source := range s.all() {
		source.expire()
	}
	loop.Wake(s.wakeup)
}

// reloadIfChanged reads a file if it has changed. If the file stays unusable, its previous content is dropped, because
// the change may have removed a user or a key.
func (s *Store) reloadIfChanged(source *source) {
	source.mu.Lock()
	defer source.mu.Unlock()
	data, changed, err := source.readIfChanged(s.secrets)
	if !changed {
		return
	}
	if err == nil {
		_, err = source.load(data, s.secret)
	}
	switch {
	case err == nil:
	case source.err == nil:
		source.failingSince = time.Now()
	case source.ready() && time.Since(source.failingSince) >= replaceTime:
		source.clear()
		s.log.Error().
			Err(err).
			Str("source", source.redacted()).
			Msg("credentials are still unusable; the old ones are no longer accepted")
	}
	s.recordResult(source, err)
}

// awaitFetch waits for one fetch, up to unknownKeyWait.
func (s *Store) awaitFetch(source *source) {
	if source.isQuiet(time.Now()) {
		return
	}
	fetched := source.await()
	loop.Wake(s.wakeup)
	select {
	case <-fetched:
	case <-time.After(unknownKeyWait):
	}
}

// recordResult keeps the result of an attempt and logs it if it differs from the last
// one. The caller holds source.mu.
func (s *Store) recordResult(source *source, err error) {
	switch {
	case err != nil && (source.err == nil || source.err.Error() != err.Error()):
		s.log.Error().
			Err(err).
			Str("source", source.redacted()).
			Bool("old_ones_hold", source.ready()).
			Msg("could not load credentials")
	case err == nil && source.err != nil:
		s.log.Info().Str("source", source.redacted()).Msg("credentials loaded again")
	}
	if source.weakness != "" && err == nil {
		s.log.Warn().Str("source", source.redacted()).Msg(source.weakness)
	}
	if source.users != nil && err == nil {
		if unusable := source.users.Unusable(); unusable != nil {
			s.log.Warn().
				Err(unusable).
				Str("source", source.redacted()).
				Msg("some lines of a password file cannot be used: their users are rejected")
		}
	}
	if source.keys != nil && err == nil {
		unusable := source.keys.Unusable()
		if unusable != nil && (source.unusable == nil || unusable.Error() != source.unusable.Error()) {
			s.log.Warn().
				Err(unusable).
				Str("source", source.redacted()).
				Msg("some signing keys cannot be used: their tokens are rejected")
		}
		source.unusable = unusable
	}
	source.err = err
}

// refresh fetches the keys of a URL. If that fails, the old keys stay in use.
func (s *Store) refresh(ctx context.Context, source *source) {
	loop.Pause(ctx, source.pause(time.Now()))
	waiting := source.begin(time.Now())
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	data, err := s.fetchKeys(ctx, source)
	changed := false
	if err == nil {
		changed, err = source.load(data, s.secret)
	}
	source.loaded(waiting, changed)
	if err == nil && (changed || !source.copied) {
		source.copied = s.saveCopy(source, data)
	}
	source.mu.Lock()
	defer source.mu.Unlock()
	source.fetching = false
	if source.waiting != nil {
		loop.Wake(s.wakeup)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return // the node is stopping
	}
	source.schedule(time.Now(), err)
	s.recordResult(source, err)
}

// saveCopy saves data for the next start, unless the source is no longer used. It reports
// whether that worked.
func (s *Store) saveCopy(source *source, data []byte) bool {
	s.copyMu.Lock()
	defer s.copyMu.Unlock()
	s.mu.Lock()
	used := s.sources[source.name()] == source
	if used {
		delete(s.staleCopies, source.copyName())
	}
	s.mu.Unlock()
	if !used {
		return false
	}
	err := s.dir.Write(source.copyName(), data)
	if err != nil {
		s.log.Warn().Err(err).Str("source", source.redacted()).Msg("could not save the signing keys for the next start")
	}
	return err == nil
}

// removeLoop removes stale copies until ctx ends, and once after that.
func (s *Store) removeLoop(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s.staleAdded:
		}
		s.removeStale()
	}
}

func (s *Store) removeStale() {
	s.copyMu.Lock()
	defer s.copyMu.Unlock()
	s.mu.Lock()
	stale := slices.Collect(maps.Keys(s.staleCopies))
	s.mu.Unlock()
	for _, name := range stale {
		s.dir.Remove(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range stale {
		delete(s.staleCopies, name)
	}
}
