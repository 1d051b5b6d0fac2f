package books

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/quota/ledger"
)

const (
	sealInterval = time.Second
	sealsPerFold = 5
)

// Run seals, saves and exchanges the counts until ctx ends. It then seals the last batch, so no request may be running
// any more. It returns when the disk has that batch, and a peer has it or has had two seconds to take it.
func (b *Books) Run(ctx context.Context, mesh Mesh) {
	var workers sync.WaitGroup
	unsaved := make(chan struct{}, 1)
	workers.Go(func() { b.saveLoop(ctx, mesh, unsaved) })
	workers.Go(func() { b.archive.Run(ctx) })
	seals := 0
	loop.Every(ctx, sealInterval, func(time.Time) {
		seals++
		b.tick(seals%sealsPerFold == 0)
		loop.Wake(unsaved)
		if b.IsActive() {
			b.noteOlder(mesh.Peers())
			workers.Go(func() { b.exchangeWithAny(ctx, mesh) }) // exchangeTimeout bounds their number
		}
	})
	b.change(func(now ledger.Now) {
		b.sealAndBeat(now)
		b.ledger.Stop(now)
		b.isStopped = true
	})
	if b.IsActive() {
		workers.Go(func() { b.deliverLast(context.WithoutCancel(ctx), mesh) })
	}
	b.saveOrLog()
	workers.Wait()
}

func (b *Books) tick(folds bool) {
	b.change(func(now ledger.Now) {
		b.expire(now.Wall, 0)
		b.ledger.Age()
		b.sealAndBeat(now)
		if folds {
			b.ledger.Fold(now)
		}
	})
}

func (b *Books) sealAndBeat(now ledger.Now) {
	b.seal(now)
	if b.IsActive() {
		b.ledger.Beat(now)
	}
}

// saveLoop runs by itself, so that peers get the counts even while the disk hangs.
func (b *Books) saveLoop(ctx context.Context, mesh Mesh, unsaved <-chan struct{}) {
	const retryAfter = 5 * time.Second
	for {
		select {
		case <-ctx.Done():
			return
		case <-unsaved:
		}
		err := b.closeMonths(mesh)
		if err != nil {
			b.log.Error().Err(err).Msg("could not save the statements of a month, will try again")
		}
		if !b.saveOrLog() || err != nil {
			loop.Pause(ctx, retryAfter)
		}
	}
}

func (b *Books) saveOrLog() (saved bool) {
	err := b.save()
	if err != nil {
		b.log.Error().Err(err).Msg("could not save the counts of monthly quotas, will try again")
	}
	return err == nil
}
