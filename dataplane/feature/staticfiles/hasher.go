package staticfiles

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

const (
	maxDigests = 10_000  // large files whose ETags are kept, or that wait to be hashed
	hashStep   = 8 << 20 // bytes between two checks whether the file has changed

	// A request without an ETag waits briefly, and only for a file that can be hashed in that time.
	shortWait  = 3 * time.Second
	maxAwaited = 256 << 20

	// A request with an ETag waits longer, because its client would otherwise download the file again.
	longWait = 20 * time.Second
)

// hasher computes the ETags of large files in the background, one file at a time. Its results are not in the
// cache, where small files could evict them. It is safe for concurrent use.
type hasher struct {
	queue chan *digest

	mu      sync.Mutex
	digests map[fileID]*digest // the digest of each file's latest version
}

type fileID struct{ device, inode uint64 }

// digest is the job of hashing one version of a file, and its result.
type digest struct {
	dir    *directory
	file   *file
	queued time.Time
	done   chan struct{}
	etag   []byte // set before done is closed; nil if the file has changed or could not be read

	chosen atomic.Pointer[[]byte] // the ETag of this version on this node; nil before the first response
}

func newHasher() *hasher {
	return &hasher{queue: make(chan *digest, maxDigests), digests: map[fileID]*digest{}}
}

// withETag returns the large file f with the ETag for a request.
//
// The first response decides the ETag of a version on this node: the hash of the content if that is ready in time, and
// otherwise f's own local ETag. Clients that download a file in parts take any later change for a new version. A
// client that already has the other ETag, from another node or from before a restart, keeps that ETag.
func (h *hasher) withETag(dir *directory, f *file, fields []message.Field) *file {
	d := h.digestOf(dir, f)
	if d == nil || hasETagCondition(fields, f.etag) {
		return f
	}
	var wait time.Duration
	switch {
	case hasETagCondition(fields, []byte(`"`)):
		wait = longWait
	case f.size <= maxAwaited && d.chosen.Load() == nil:
		wait = shortWait - time.Since(d.queued)
	}
	best := f
	if d.await(wait) && d.etag != nil {
		best = f.withETag(d.etag)
	}
	if hasETagCondition(fields, best.etag) || failsPrecondition(fields, best) { // a 412 has no ETag
		return best
	}
	d.chosen.CompareAndSwap(nil, &best.etag)
	return f.withETag(*d.chosen.Load())
}

// hasETagCondition reports whether a condition of the request contains text.
func hasETagCondition(fields []message.Field, text []byte) bool {
	return slices.ContainsFunc(fields, func(f message.Field) bool {
		return message.HasPrefixFold(f.Name, "if-") && bytes.Contains(f.Value, text)
	})
}

// await reports whether the job is done, after waiting for at most limit.
func (d *digest) await(limit time.Duration) bool {
	select {
	case <-d.done:
		return true
	default:
	}
	select {
	case <-d.done:
		return true
	case <-time.After(limit):
		return false
	}
}

// digestOf returns the job for f, and queues the job if it is new. It returns nil if the queue is full.
func (h *hasher) digestOf(dir *directory, f *file) *digest {
	id := fileID{f.device, f.inode}
	h.mu.Lock()
	defer h.mu.Unlock()
	if d := h.digests[id]; d != nil && d.file.version == f.version {
		return d
	}
	d := &digest{dir: dir, file: f, queued: time.Now(), done: make(chan struct{})}
	select {
	case h.queue <- d:
	default:
		return nil
	}
	for victim := range h.digests {
		if len(h.digests) < maxDigests {
			break
		}
		delete(h.digests, victim)
	}
	h.digests[id] = d
	return d
}

// run hashes the queued files until ctx ends.
func (h *hasher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case d := <-h.queue:
			d.etag, _ = hashFile(ctx, d.dir, d.file) // a request reports the error if it cannot read the file either
			close(d.done)
		}
	}
}

// hashFile returns the ETag for the content of f. It stops as soon as the file changes.
func hashFile(ctx context.Context, dir *directory, f *file) ([]byte, error) {
	opened, err := dir.open(f)
	if err != nil {
		return nil, err
	}
	defer func() { _ = opened.Close() }()
	for !f.isSettled(time.Now()) && ctx.Err() == nil {
		time.Sleep(fineTick)
	}
	sum := sha256.New()
	for rest := f.size; rest > 0; rest -= hashStep {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		n, err := io.CopyN(sum, opened, min(rest, hashStep))
		dir.hashed.Add(float64(n))
		if err != nil {
			return nil, err
		}
		if now, err := statRegular(opened); err != nil || now != f.version {
			return nil, errChanged
		}
	}
	return etagOf("", sum), nil
}
