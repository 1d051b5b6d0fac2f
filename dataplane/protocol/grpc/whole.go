package grpc

import "encoding/binary"

// maxBuffered is the size of the largest message that is buffered, in bytes. Larger ones pass as
// they arrive.
const maxBuffered = 64 << 10

// MessageBuffer delays the bytes of a body until their message is complete. If the body ends early,
// it then ends between two messages: clients report half a message as a protocol error and ignore
// the status after it. They cannot use half a message anyway, so nothing arrives later. The zero
// value is ready for the first piece.
type MessageBuffer struct {
	held    []byte // the beginning of a message
	passing int    // bytes of a large message that are still to come
}

// Add adds the next piece of a body. It returns what may be sent now: first what was held, then a
// part of the piece. Both are valid until the next call.
func (w *MessageBuffer) Add(piece []byte) (held, more []byte) {
	if len(w.held) > 0 {
		n := min(w.missing(), len(piece))
		w.held = append(w.held, piece[:n]...)
		piece = piece[n:]
		if w.missing() > 0 && len(w.held) >= prefixLength && len(piece) > 0 { // the prefix has arrived
			n = min(w.missing(), len(piece))
			w.held = append(w.held, piece[:n]...)
			piece = piece[n:]
		}
		if left := w.missing(); left > 0 && size(w.held) <= maxBuffered {
			return nil, nil
		} else if left > 0 {
			w.passing = left
		}
		held = w.held
		w.held = w.held[:0]
	}
	end := 0
	for {
		n := min(w.passing, len(piece)-end)
		end += n
		w.passing -= n
		rest := piece[end:]
		switch {
		case len(rest) == 0:
			return held, piece
		case len(rest) < prefixLength || (size(rest) <= maxBuffered && size(rest) > len(rest)):
			w.held = append(w.spare(held), rest...)
			return held, piece[:end]
		}
		w.passing = size(rest)
	}
}

// Rest returns what is held at the end of the body.
func (w *MessageBuffer) Rest() []byte { return w.held }

// spare returns memory for the next message, which must not overlap with held.
func (w *MessageBuffer) spare(held []byte) []byte {
	if len(held) > 0 {
		return nil
	}
	return w.held[:0]
}

// missing returns how many bytes are missing of the held message, or of its prefix.
func (w *MessageBuffer) missing() int {
	if len(w.held) < prefixLength {
		return prefixLength - len(w.held)
	}
	return size(w.held) - len(w.held)
}

// size returns the size of the message at the start of b, with its prefix; the size of the prefix
// if that is incomplete.
func size(b []byte) int {
	if len(b) < prefixLength {
		return prefixLength
	}
	return prefixLength + int(binary.BigEndian.Uint32(b[1:]))
}
