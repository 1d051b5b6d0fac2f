package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	listEvery  = 10 * time.Second       // repairs what events have not shown
	listPause  = 100 * time.Millisecond // combines a burst of events into one listing
	retryPause = 500 * time.Millisecond
	listLag    = 500 * time.Millisecond // how long the list may need to show a change that an event has announced

	firstAttempts = 3 // how often the program tries to get a complete first listing

	restartTime = 30 * time.Second // how long Docker may need to restart after it has deleted its socket
)

// Watcher keeps an Inventory up to date. If the engine does not answer, the containers stay as they were.
type Watcher struct {
	// Changed gets a value whenever Containers may have a new result. The first value comes after the first listing.
	Changed chan struct{}

	client    *Client
	wanted    func(labels map[string]string) bool
	log       zerolog.Logger
	needsList chan struct{}
	attempts  int // counts the listings; only keepListing uses it

	isAnnounced atomic.Bool // an event has announced a change that the next listing may still lack

	mu        sync.Mutex // guards the rest
	inventory Inventory
	hasListed bool
}

// NewWatcher returns a Watcher. wanted is passed to Client.List.
func NewWatcher(client *Client, wanted func(labels map[string]string) bool, log zerolog.Logger) *Watcher {
	return &Watcher{
		Changed:   make(chan struct{}, 1),
		client:    client,
		wanted:    wanted,
		log:       log,
		needsList: make(chan struct{}, 1),
	}
}

// Containers returns the current containers.
func (w *Watcher) Containers() []Container {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inventory.Containers()
}

// Run follows the engine until ctx ends, or until only a restart of the program can reach the engine again.
func (w *Watcher) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { w.follow(ctx); return nil })
	running.Go(func() error { w.keepListing(ctx); return nil })
	running.Go(func() error { return w.watchSocket(ctx) })
	return running.Wait()
}

// watchSocket fails once Docker has replaced a socket that is mounted in the program's container. The mount keeps the old
// socket, so the program would renew outdated addresses for ever. It gives Docker time to come back, because only Docker
// can restart the container.
func (w *Watcher) watchSocket(ctx context.Context) error {
	for loop.Pause(ctx, time.Second) {
		if isDeleted(w.client.socket) && loop.Pause(ctx, restartTime) {
			return fmt.Errorf(
				"the mounted socket %s has been deleted, as happens when Docker restarts: restart this container to mount the new socket",
				w.client.socket,
			)
		}
	}
	return nil
}

func (w *Watcher) follow(ctx context.Context) {
	isFailing := false
	var since time.Time // when the latest subscription began; zero after a failure
	subscribed := func() {
		if since.IsZero() {
			w.log.Info().Str("engine", w.client.host).Msg("following the events of Docker")
		}
		isFailing = false
		since = time.Now()
		w.update(w.inventory.NoteGap)
		loop.Wake(w.needsList)
	}
	handle := func(e Event) {
		if e.Matters() {
			w.update(func() { w.inventory.Note(time.Now(), e) })
			// Docker sends these events first, then writes the container to disk, and only then updates its list.
			if slices.Contains([]string{"pause", "unpause", "connect"}, e.Action) {
				w.isAnnounced.Store(true)
			}
			loop.Wake(w.needsList)
		}
	}
	for {
		began := time.Now()
		err := w.client.Follow(ctx, subscribed, handle)
		if !since.Before(began) && time.Since(since) > retryPause && ctx.Err() == nil {
			continue // proxies end idle streams, and a pause would lose events
		}
		since = time.Time{}
		if !isFailing && ctx.Err() == nil {
			w.log.Error().Err(err).Msg("Docker does not send events; trying again")
		}
		isFailing = true
		if !loop.Pause(ctx, retryPause) {
			return
		}
	}
}

func (w *Watcher) keepListing(ctx context.Context) {
	isFailing := false
	var lagsUntil time.Time // a listing that begins earlier has to be repeated
	for next := listEvery; loop.Pause(ctx, listPause); {
		select {
		case <-w.needsList:
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
		began := time.Now()
		if w.isAnnounced.Swap(false) {
			lagsUntil = began.Add(listLag)
		}
		err := w.list(ctx)
		next = listEvery
		if err != nil || began.Before(lagsUntil) {
			next = retryPause
		}
		if err != nil && !isFailing && ctx.Err() == nil {
			w.log.Error().Err(err).Msg("could not read all containers; their routes stay as they are")
		}
		isFailing = err != nil
	}
}

func (w *Watcher) list(ctx context.Context) error {
	w.mu.Lock()
	mark := w.inventory.Mark()
	inDoubt := w.inventory.InDoubt()
	w.mu.Unlock()
	all, err := w.client.List(ctx, w.wanted, inDoubt...)
	if all != nil {
		w.attempts++
	}
	// The first listing should be complete, or the missing containers lose the routes of an earlier run. But a container
	// that can never be inspected must not keep the others out of service.
	isOverdue := w.attempts >= firstAttempts && slices.ContainsFunc(all, func(l Listed) bool { return l.IsReady })
	// Only this goroutine writes hasListed, so reading it needs no lock.
	isLaterListing := all != nil && w.hasListed
	if err == nil || isOverdue || isLaterListing {
		w.update(func() {
			w.inventory.Replace(time.Now(), mark, all)
			w.hasListed = true
		})
	}
	return err
}

func (w *Watcher) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	if w.hasListed {
		loop.Wake(w.Changed)
	}
}
