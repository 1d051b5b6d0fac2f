package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/migrate"
)

// A Taken backup has the snapshots of all states, and is ready to be written. It must be closed.
type Taken struct {
	states  []State
	streams []saved.Stream

	seal func(dst, data []byte) []byte // nil without a gossip key
	head []byte                        // the first two lines of the file
	list []byte                        // the first line of the body
}

func (t *Taken) add(state State, stream saved.Stream) {
	state.File = stream.File
	for _, part := range stream.Parts {
		state.Bytes += int(part.Size())
	}
	t.states = append(t.states, state)
	t.streams = append(t.streams, stream)
}

// finish encodes the header, after filling in its format, migration, key and states.
func (t *Taken) finish(header Header) error {
	list, err := json.Marshal(t.states)
	if err != nil {
		return err
	}
	t.list = append(list, '\n')
	header.States = t.states
	header.Format = format
	header.Migration = migrate.Latest()
	header.Created = header.Created.UTC().Truncate(time.Second)
	if t.seal != nil {
		empty := t.seal(nil, nil)
		header.Key = keyring.Fingerprint(empty)
		if t.plainSize() > partSize {
			header.PartBytes = partSize + len(empty)
		}
	}
	line, err := json.Marshal(header)
	t.head = fmt.Appendf(nil, "%s%d\n%s\n", magic, format, line)
	return err
}

// plainSize returns the size of the body before it is sealed.
func (t *Taken) plainSize() int {
	size := len(t.list)
	for _, s := range t.states {
		size += s.Bytes
	}
	return size
}

// Size returns the size of the file.
func (t *Taken) Size() int {
	body := t.plainSize()
	if t.seal != nil {
		const room = partSize - linkSize
		laterParts := (max(0, body-partSize) + room - 1) / room
		body += laterParts*linkSize + (1+laterParts)*len(t.seal(nil, nil))
	}
	return len(t.head) + body + sha256.Size
}

// Write writes the file. It can be called once.
func (t *Taken) Write(w io.Writer) error {
	sum := sha256.New()
	out := io.MultiWriter(w, sum)
	if _, err := out.Write(t.head); err != nil {
		return err
	}
	if err := t.writeBody(out); err != nil {
		return err
	}
	_, err := w.Write(sum.Sum(nil))
	return err
}

func (t *Taken) writeBody(w io.Writer) error {
	readers := []io.Reader{bytes.NewReader(t.list)}
	for _, stream := range t.streams {
		for _, part := range stream.Parts {
			readers = append(readers, part)
		}
	}
	body := io.MultiReader(readers...)
	left := t.plainSize()
	if t.seal == nil {
		_, err := io.CopyN(w, body, int64(left))
		return err
	}
	plain := make([]byte, min(left, partSize))
	var sealed, link []byte
	for left > 0 {
		start := copy(plain, link)
		end := min(len(plain), start+left)
		if _, err := io.ReadFull(body, plain[start:end]); err != nil {
			return err
		}
		left -= end - start
		sealed = t.seal(sealed[:0], plain[:end])
		if _, err := w.Write(sealed); err != nil {
			return err
		}
		link = sealed[len(sealed)-linkSize:]
	}
	return nil
}

// Close releases the snapshots.
func (t *Taken) Close() {
	for _, stream := range t.streams {
		stream.Close()
	}
	t.streams = nil
}
