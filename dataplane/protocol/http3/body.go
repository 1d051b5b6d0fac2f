package http3

import (
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

const (
	// endTimeout is how long a body that has its declared length may take to end. After that, it counts as complete.
	endTimeout = 2 * time.Second

	prefetchStep = 4 << 10
	drainStep    = 8 << 10
)

var errStopped = errors.New("the request body is no longer read")

// DeclareLength makes Read fail unless the body has exactly this length. Read never returns more bytes than that.
func (s *Stream) DeclareLength(length int64) { s.declared = length }

// Prefetch reads ahead until it has more than n bytes of the body, the body has ended, or the time has passed. It
// returns how many bytes are waiting, and whether Read can return the whole rest of the body or its error at once.
func (s *Stream) Prefetch(n int, within time.Duration) (waiting int, hasEnded bool) {
	if len(s.early) <= n && s.readErr == nil && s.setReadDeadline(within) == nil {
		for len(s.early) <= n && s.advance() == nil {
			s.early = slices.Grow(s.early, int(min(s.frames.remaining, prefetchStep)))
			got, err := s.frames.read(s.early[len(s.early):cap(s.early)])
			s.early = s.early[:len(s.early)+got]
			if s.noteError(err) != nil {
				break
			}
		}
	}
	s.reading.end()
	return len(s.early), s.readErr != nil
}

// BodyError returns the error of a body that is known to be cancelled, malformed or incomplete, and nil for other bodies.
func (s *Stream) BodyError() error {
	if errors.Is(s.readErr, io.EOF) {
		return nil
	}
	return s.readErr
}

// Read reads the body. It returns io.EOF only if the body is complete.
func (s *Stream) Read(p []byte) (int, error) {
	if len(s.early) > 0 {
		n := copy(p, s.early)
		s.early = s.early[n:]
		return n, nil
	}
	if s.readErr != nil || len(p) == 0 {
		return 0, s.readErr
	}
	isAllRead := s.received == s.declared && (s.frames.remaining == 0 || s.frames.kind != frameData)
	var within time.Duration
	if isAllRead {
		within = endTimeout
	}
	if err := s.setReadDeadline(within); err != nil {
		return 0, err
	}
	defer s.reading.end()
	n := 0
	err := s.advance()
	if err == nil {
		n, err = s.frames.read(p)
	}
	if errors.Is(s.noteError(err), os.ErrDeadlineExceeded) {
		switch {
		case s.wasStopped():
			return n, errStopped
		case isAllRead:
			return n, s.noteError(io.EOF)
		}
	}
	return n, err
}

// Trailers returns the trailers of the request, once Read has returned io.EOF.
func (s *Stream) Trailers() []message.Field { return s.trailers }

// LimitReads sets how long a Read may wait from now on. Zero means no limit, also for a Read that is waiting.
func (s *Stream) LimitReads(limit time.Duration) {
	s.readMu.Lock()
	defer s.readMu.Unlock()
	s.readLimit = limit
	if limit == 0 && !s.isStopped && !s.hasOwnDeadline {
		s.reading.end()
		_ = s.quic.SetReadDeadline(time.Time{}) // it never fails
	}
}

// StopReading makes the current and all later reads fail.
func (s *Stream) StopReading() {
	s.readMu.Lock()
	defer s.readMu.Unlock()
	s.isStopped = true
	_ = s.quic.SetReadDeadline(time.Now()) // it never fails
}

// Drain discards what the client still sends after End, or after CutOff if the body has a declared length. It ends
// with the request, after most bytes, after a silence, or at the given time. No Read may be in progress.
func (s *Stream) Drain(most int, silence time.Duration, by time.Time) {
	defer s.reading.end()
	isAnswered := s.hasEnded || (s.isCutOff && s.declared > 0)
	for dropped := 0; isAnswered && !s.window.hasEnded() && dropped < most; {
		now := time.Now()
		s.beginWait(&s.reading, now)
		_ = s.quic.SetReadDeadline(now.Add(min(silence, by.Sub(now)))) // it never fails
		n, err := io.CopyN(io.Discard, s.frames.in, drainStep)
		if err != nil {
			return
		}
		dropped += int(n)
	}
}

func (s *Stream) wasStopped() bool {
	s.readMu.Lock()
	defer s.readMu.Unlock()
	return s.isStopped
}

// setReadDeadline prepares for a read that may wait for the given time, or for the limit of LimitReads if that time is zero.
func (s *Stream) setReadDeadline(within time.Duration) error {
	s.readMu.Lock()
	defer s.readMu.Unlock()
	if s.isStopped {
		return errStopped
	}
	s.hasOwnDeadline = within != 0
	if within == 0 {
		within = s.readLimit
	}
	if within == 0 {
		return s.quic.SetReadDeadline(time.Time{})
	}
	now := time.Now()
	s.beginWait(&s.reading, now)
	return s.quic.SetReadDeadline(now.Add(within))
}

// noteError records err as the end of the body, unless it is nil or a timeout. It returns err.
func (s *Stream) noteError(err error) error {
	if err == nil || s.readErr != nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	s.readErr = err
	s.conn.closeAfter(err)
	return err
}

// advance reads frames until it is within the payload of a DATA frame.
func (s *Stream) advance() error {
	for s.frames.kind != frameData || s.frames.remaining == 0 {
		if err := s.step(); err != nil {
			return s.noteError(err)
		}
	}
	return nil
}

// step finishes the current frame, which has no more bytes of the body, or begins the next frame.
func (s *Stream) step() error {
	r := &s.frames
	switch {
	case r.remaining > 0 && r.kind == frameHeaders:
		return s.readTrailers()
	case r.remaining > 0:
		return r.skip()
	}
	switch err := r.next(); {
	case errors.Is(err, io.EOF) && s.received < s.declared:
		return errMalformed
	case err != nil:
		return err
	case isExtension(r.kind):
	case s.hasTrailers || (r.kind != frameData && r.kind != frameHeaders):
		return connError(frameUnexpected)
	case r.kind == frameHeaders:
		s.hasTrailers = true
	case s.declared >= 0 && r.remaining > uint64(s.declared-s.received):
		return errMalformed
	default:
		s.received += int64(r.remaining)
	}
	return nil
}

func (s *Stream) readTrailers() error {
	section, err := s.readFields(false)
	if err != nil {
		return err
	}
	if section.TooLarge || section.Forbidden || len(section.Fields) > message.MaxFields {
		return errMalformed
	}
	s.trailers = section.Fields
	return nil
}
