package gossip

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/gossip/wire"
)

// memberListName is the name of the member list among the hashes. The list is replicated by
// Serf and not a State, but compared in the same way.
const memberListName = "members"

// The services by which peers exchange the entries of a State.
const (
	syncService    = "sync"
	deliverService = "deliver"
)

// antiEntropyLoop sends this node's hashes to one random peer at each interval, until ctx
// ends. This finds every change that was lost or dropped anywhere. After a change of members
// the interval starts short and doubles up to its normal length.
func (rep *replicator) antiEntropyLoop(ctx context.Context) {
	pause := rep.timing.repairInterval
	for {
		select {
		case <-ctx.Done():
			return
		case <-rep.members.changed:
			pause = rep.timing.repairInterval / 8
			continue
		case <-time.After(jitter(pause)):
		}
		pause = min(2*pause, rep.timing.repairInterval)
		for _, peer := range rep.members.randomPeers(1) {
			rep.send(peer, rep.hashMessage().Encode())
			rep.sendFutureMessage(peer)
		}
	}
}

// hashMessage returns the hashes of this node's replicas and member list.
func (rep *replicator) hashMessage() wire.Message {
	msg := wire.Message{
		Sender: rep.Addr(),
		Mesh:   rep.cfg.Record.Claim(),
		Hashes: []wire.StateHash{{State: memberListName, Sum: rep.members.list.Load().hash}},
	}
	for _, r := range rep.replicas {
		msg.Hashes = append(msg.Hashes, r.hash())
	}
	return msg
}

// compareHashes finds the replicas that are out of sync with the sender of msg.
func (rep *replicator) compareHashes(msg wire.Message) {
	if msg.Sender == rep.Addr() {
		return
	}
	// A single hash announces a change that is too large for a packet, and so will not arrive by itself.
	isAnnouncement := len(msg.Hashes) == 1
	for _, h := range msg.Hashes {
		if h.State == memberListName {
			if list := rep.members.list.Load(); h.Sum != list.hash && time.Since(list.changedAt) > listSettleTime {
				rep.onListMismatch(msg.Sender)
			}
		} else if r, ok := rep.replicas[h.State]; ok {
			switch own := r.hash(); {
			case h.Matches(own):
				r.mismatch.end()
				r.markSynced()
			case isAnnouncement || !r.mayPostponeRepair() || r.mismatch.lasts(time.Now(), own.Sum):
				rep.tryEnqueue(r.outOfSync, wire.Message{Sender: msg.Sender, Hashes: []wire.StateHash{h}})
			}
		}
	}
}

// syncLoop synchronises r with peers whose replica differs, until ctx ends.
func (rep *replicator) syncLoop(ctx context.Context, r *replica) {
	for {
		select {
		case <-ctx.Done():
			return
		case msg := <-r.outOfSync:
			if ctx.Err() != nil {
				return
			}
			if msg.Hashes[0].Matches(r.hash()) {
				continue // the replica has caught up meanwhile
			}
			if err := rep.syncWith(ctx, r, msg.Sender); err != nil {
				rep.stats.syncsFailed.Add(1)
				rep.log.Debug().
					Err(err).
					Str("state", r.name).
					Str("peer", msg.Sender).
					Msg("could not synchronise with a peer")
				continue
			}
			rep.stats.syncs.Add(1)
			r.markSynced()
			r.pushSoon()
		}
	}
}

// syncWith synchronises r with the replica at addr: it sends our digest, merges the changes
// that come back, and sends what the peer lacks. It ends early if a part changes nothing, because
// one of both rejects what the other has.
func (rep *replicator) syncWith(ctx context.Context, r *replica, addr string) error {
	var last [2]uint64 // hashes of both replicas
	return rep.exchange(ctx, r, addr, func(s *stream.Stream) (done bool, err error) {
		digest, part, err := rep.pull(s, r)
		if err != nil {
			return false, err
		}
		delta, err := r.state.Delta(digest)
		if err == nil && delta != nil {
			r.repairBytes.Add(uint64(len(delta)))
			_, err = s.Call(deliverService, wire.Sync{State: r.name, Delta: delta}.Encode())
		}
		now := [...]uint64{xxhash.Sum64(r.state.Digest()), xxhash.Sum64(digest)}
		same := now == last
		last = now
		return same || (!part && len(delta) < PartSize), err
	})
}

// pullFrom merges the changes that r lacks from the replica at addr, and sends none.
func (rep *replicator) pullFrom(ctx context.Context, r *replica, addr string) error {
	var parts int32
	defer func() { r.fetchedParts.Add(-parts) }()
	return rep.exchange(ctx, r, addr, func(s *stream.Stream) (done bool, err error) {
		before := r.hash()
		_, part, err := rep.pull(s, r)
		if part {
			parts++
			r.fetchedParts.Add(1)
		}
		return !part || r.hash() == before, err
	})
}

// partTimeout lets a part of PartSize cross a link of 1 Mbit/s. A stream notices a dead peer much earlier.
const partTimeout = 2 * time.Minute

// A partFunc exchanges one part over a stream, and reports whether it was the last part.
type partFunc func(*stream.Stream) (done bool, err error)

// exchange calls next for one part of r after the other, until all is done.
//
// Only one exchange of r at a time goes beyond its first part. A new node asks several peers at once, and would
// otherwise get the whole State from each of them.
func (rep *replicator) exchange(ctx context.Context, r *replica, addr string, next partFunc) error {
	if done, err := rep.exchangePart(ctx, addr, next); done || err != nil {
		return err
	}
	select {
	case r.longExchange <- struct{}{}:
		defer func() { <-r.longExchange }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for range maxParts - 1 {
		if done, err := rep.exchangePart(ctx, addr, next); done || err != nil {
			return err
		}
	}
	return errManyParts
}

// exchangePart gives a part its own stream, because the peer closes an idle stream while a slow node is merging.
func (rep *replicator) exchangePart(ctx context.Context, addr string, next partFunc) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	s, err := rep.dial(ctx, addr, rep.members.aliveName(addr))
	if err != nil {
		return false, err
	}
	defer func() { _ = s.Close() }()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	return next(s)
}

// maxParts is how many parts one exchange may have. More than a State can need are a mistake.
const maxParts = 256

var errManyParts = errors.New("the replicas do not become equal")

// pull merges the changes that r lacks from the peer's replica, or a part of them, and returns
// the peer's digest.
func (rep *replicator) pull(s *stream.Stream, r *replica) (digest []byte, part bool, err error) {
	request := wire.Sync{State: r.name, Digest: r.state.Digest()}.Encode()
	r.repairBytes.Add(uint64(len(request)))
	answer, err := s.Call(syncService, request)
	if err != nil {
		return nil, false, err
	}
	theirs, err := wire.DecodeSync(answer)
	if err != nil {
		return nil, false, err
	}
	if theirs.Delta != nil {
		if err := rep.merge(r, theirs.Delta); err != nil {
			return nil, false, fmt.Errorf("merge: %w", err)
		}
	}
	return theirs.Digest, len(theirs.Delta) >= PartSize, nil
}

// serveSync answers pull: it returns this node's digest and the changes that the caller
// lacks.
func (rep *replicator) serveSync(request []byte) ([]byte, error) {
	theirs, r, err := rep.decodeSync(request)
	if err != nil {
		return nil, err
	}
	if r.fetchedParts.Load() > 0 { // the peer would send the same parts again, or take those so far for the whole State
		return nil, errCatchingUp
	}
	if err := rep.awaitTurn(r); err != nil {
		return nil, err
	}
	defer r.endTurn()
	delta, err := r.state.Delta(theirs.Digest)
	if err != nil {
		return nil, err
	}
	answer := wire.Sync{Digest: r.state.Digest(), Delta: delta}.Encode()
	r.repairBytes.Add(uint64(len(answer)))
	return answer, nil
}

var errCatchingUp = errors.New("this node is still fetching the state")

// serveDeliver merges the changes that a peer found missing here.
func (rep *replicator) serveDeliver(request []byte) ([]byte, error) {
	theirs, r, err := rep.decodeSync(request)
	if err != nil {
		return nil, err
	}
	if err := rep.awaitTurn(r); err != nil {
		return nil, err
	}
	defer r.endTurn()
	if err := rep.merge(r, theirs.Delta); err != nil {
		return nil, err
	}
	r.pushSoon()
	return nil, nil
}

// maxServing is how many calls for one State are served at once. Each may read the whole State.
const maxServing = 2

var errNoTurn = errors.New("this node is stopping, or is busy with other peers")

// awaitTurn waits until a peer's call may be served. It fails after a few seconds, or when this node stops. On a
// starved node, the calls of peers would otherwise pile up, and slow each other down.
func (rep *replicator) awaitTurn(r *replica) error {
	select {
	case r.serving <- struct{}{}:
		return nil
	case <-time.After(stream.AnswerTimeout):
	case <-rep.stopped:
	}
	return errNoTurn
}

func (r *replica) endTurn() { <-r.serving }

// decodeSync decodes what a peer sends about a State, and returns the replica of it here.
func (rep *replicator) decodeSync(request []byte) (wire.Sync, *replica, error) {
	theirs, err := wire.DecodeSync(request)
	if err != nil {
		return theirs, nil, err
	}
	r, ok := rep.replicas[theirs.State]
	if !ok {
		return theirs, nil, ErrUnknownState
	}
	return theirs, r, nil
}
