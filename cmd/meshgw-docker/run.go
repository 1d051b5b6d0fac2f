package main

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/internal/source"
	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/publish"
)

// rereadEvery is the longest time between two readings of --traefik-file.
const rereadEvery = 2 * time.Second

// run keeps the mesh in line with the containers until ctx ends.
func (s *settings) run(ctx context.Context, log zerolog.Logger) error {
	host, err := s.awaitNode(ctx, log)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return cli.Usage(err)
	}
	watcher := engine.NewWatcher(s.engine, s.wants, log)
	publisher := publish.New(s.node, host, s.lifetime, log)
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return watcher.Run(ctx) })
	all.Go(func() error { publisher.Run(ctx); return nil })
	all.Go(func() error { return s.keepPlanning(ctx, log, host, watcher, publisher) })
	return all.Wait()
}

// keepPlanning gives the publisher a new plan whenever the containers or --traefik-file change, until ctx ends.
func (s *settings) keepPlanning(
	ctx context.Context, log zerolog.Logger, host string, watcher *engine.Watcher, publisher *publish.Publisher,
) error {
	var faults map[string]bool
	var reread <-chan time.Time // nil until the first listing, because a plan without containers would remove their routes
	for {
		containersChanged := false
		select {
		case <-watcher.Changed:
			containersChanged = true
		case <-reread:
		case <-ctx.Done():
			return nil
		}
		if s.traefikFile != "" {
			reread = time.After(rereadEvery)
		}
		previous := s.traefik.File
		faults = s.reloadTraefikFile(log, faults)
		if !containersChanged && reflect.DeepEqual(previous, s.traefik.File) {
			continue
		}
		next, err := s.translate(host, watcher.Containers())
		if err != nil {
			return err
		}
		publisher.Set(next)
	}
}

// awaitNode waits until the node responds, and returns the name of the token. It fails if the token is not suitable.
func (s *settings) awaitNode(ctx context.Context, log zerolog.Logger) (string, error) {
	for isFirst := true; ; isFirst = false {
		attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
		name, err := source.Name(attempt, s.node)
		cancel()
		problem, _ := errors.AsType[*api.Problem](err)
		if !errors.Is(err, api.ErrUnreachable) && (problem == nil || problem.Status < http.StatusInternalServerError) {
			return name, err
		}
		if isFirst {
			log.Warn().Err(err).Msg("waiting for the node")
		}
		if !loop.Pause(ctx, 250*time.Millisecond) {
			return "", err
		}
	}
}
