package replica

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/routetable"
)

func appendEntry(b []byte, num protowire.Number, e *entry) []byte {
	body := appendText(make([]byte, 0, 512), 1, e.Kind)
	body = appendText(body, 2, e.Name)
	body = appendStamp(body, 3, e.stamp)
	body = appendStamp(body, 4, e.replaced)
	body = appendText(body, 5, e.source)
	if !e.deleted() {
		body = appendMessage(body, 6, e.data)
	}
	return appendMessage(b, num, append(body, e.unknown...))
}

// reader parses messages. It reuses objects and changesets that this node has already,
// because several peers often send the same data.
type reader struct {
	known   *state
	objects *objectReader
}

func (s *state) reader() reader { return reader{s, new(objectReader)} }

func (r reader) entry(data []byte) (*entry, error) {
	yield.ToRequests()
	e := new(entry)
	var object []byte
	for f, err := range protofields.All(data) {
		if err != nil {
			return nil, errTruncated(err)
		}
		switch f.Num {
		case 1:
			err = readText(&e.Kind, f.Bytes, routetable.MaxName)
		case 2:
			err = readText(&e.Name, f.Bytes, routetable.MaxName)
		case 3:
			err = readStamp(&e.stamp, f.Bytes)
		case 4:
			err = readStamp(&e.replaced, f.Bytes)
		case 5:
			err = readText(&e.source, f.Bytes, maxNote)
		case 6:
			object = f.Bytes
		default:
			e.unknown = append(e.unknown, f.Raw...)
		}
		if err != nil {
			return nil, err
		}
	}
	isValidID := e.Kind != "" && routetable.IsName(e.Name)
	if !isValidID || e.stamp.IsZero() || len(e.unknown) > maxObject {
		return nil, wireErrorf("invalid", "object %q", e.ID)
	}
	if old := r.known.entries.get(e.ID); old != nil && old.sameAs(e, object) {
		return old, nil
	}
	if object != nil {
		var err error
		if e.data, err = readObject(object); err != nil {
			return nil, err
		}
	}
	e.decode(r.objects)
	if e.fault != "" && !json.Valid(e.data) {
		return nil, wireErrorf("invalid", "object is not JSON")
	}
	return e, nil
}

// readObject checks and copies the JSON of an object.
func readObject(value []byte) ([]byte, error) {
	switch {
	case len(value) > maxObject:
		return nil, wireErrorf("too_big", "object of %d bytes", len(value))
	case !utf8.Valid(value):
		return nil, wireErrorf("utf8", "in an object")
	}
	return bytes.Clone(value), nil
}

// encode sets raw and sum.
func (c *changeset) encode() {
	size := 1024
	for _, w := range c.writes {
		size += len(w.Kind) + len(w.Name) + len(w.source) + len(w.data) + len(w.before)
		size += 2*len(c.stamp.Node) + 64 // enough in nearly all cases
	}
	b := appendStamp(make([]byte, 0, size), 1, c.stamp)
	b = appendVersions(b, 2, c.dependsOn)
	b = appendText(b, 3, c.author)
	b = appendText(b, 4, c.message)
	if !c.at.IsZero() {
		b = protofields.AppendNumber(b, 5, uint64(c.at.UnixNano()))
	}
	b = appendText(b, 6, c.rollback)
	for _, w := range c.writes {
		body := appendEntry(make([]byte, 0, 512), 1, w.entry)
		if w.before != nil {
			body = appendMessage(body, 2, w.before)
		}
		b = appendMessage(b, 7, body)
	}
	b = appendStamp(b, 8, c.floor)
	b = appendStamp(b, 9, c.next.stamp)
	if !c.next.at.IsZero() {
		b = protofields.AppendNumber(b, 10, uint64(c.next.at.UnixNano()))
	}
	c.raw = b
	c.sum = sha256.Sum256(b)
}

func (r reader) changeset(data []byte) (*changeset, error) {
	sum := sha256.Sum256(data)
	if i := slices.IndexFunc(r.known.history, func(c *changeset) bool { return c.sum == sum }); i >= 0 {
		return r.known.history[i], nil
	}
	c := &changeset{
		dependsOn: map[string]uint64{},
		raw:       bytes.Clone(data),
		sum:       sum,
		writes:    make([]write, 0, min(countFields(data, 7), MaxObjects)),
	}
	for f, err := range protofields.All(data) {
		if err != nil {
			return nil, errTruncated(err)
		}
		switch f.Num {
		case 1:
			err = readStamp(&c.stamp, f.Bytes)
		case 2:
			err = readVersions(c.dependsOn, f.Bytes)
		case 3:
			err = readText(&c.author, f.Bytes, maxNote)
		case 4:
			err = readText(&c.message, f.Bytes, maxNote)
		case 5:
			c.at = time.Unix(0, int64(varint(f))).UTC()
		case 6:
			err = readText(&c.rollback, f.Bytes, maxNote)
		case 7:
			var w write
			w, err = r.write(f.Bytes)
			c.writes = append(c.writes, w)
		case 8:
			err = readStamp(&c.floor, f.Bytes)
		case 9:
			err = readStamp(&c.next.stamp, f.Bytes)
		case 10:
			c.next.at = time.Unix(0, int64(varint(f))).UTC()
		}
		if err != nil {
			return nil, err
		}
	}
	return c, c.check()
}

// check rejects changesets that no correct node creates.
func (c *changeset) check() error {
	if c.stamp.IsZero() || len(c.writes) == 0 || len(c.writes) > MaxObjects {
		return wireErrorf("invalid", "changeset %s of %d writes", c.stamp, len(c.writes))
	}
	for _, version := range c.dependsOn {
		if version >= c.stamp.Version {
			return wireErrorf("invalid", "changeset %s after version %d", c.stamp, version)
		}
	}
	if (!c.floor.IsZero() && !c.floor.Less(c.stamp)) || c.stamp.Less(c.next.stamp) {
		return wireErrorf("invalid", "changeset %s with the floor %s, %s", c.stamp, c.floor, c.next.stamp)
	}
	for i, w := range c.writes {
		if w.stamp != c.stamp || !w.replaced.Less(w.stamp) {
			return wireErrorf("invalid", "changeset %s writes %s as %s", c.stamp, w.ID, w.stamp)
		}
		if i > 0 && c.writes[i-1].Compare(w.ID) >= 0 {
			return wireErrorf("invalid", "changeset %s writes %s out of order", c.stamp, w.ID)
		}
	}
	return nil
}

func (r reader) write(data []byte) (w write, _ error) {
	for f, err := range protofields.All(data) {
		if err != nil {
			return w, errTruncated(err)
		}
		switch f.Num {
		case 1:
			w.entry, err = r.entry(f.Bytes)
		case 2:
			w.before, err = r.before(w.entry, f.Bytes)
		}
		if err != nil {
			return w, err
		}
	}
	if w.entry == nil {
		return w, wireErrorf("invalid", "write of nothing")
	}
	return w, nil
}

// before returns the content that a write replaced. It is usually the current content of
// the object, which is then not copied.
func (r reader) before(e *entry, data []byte) ([]byte, error) {
	if e != nil {
		if old := r.known.entries.get(e.ID); old != nil && !old.deleted() && bytes.Equal(old.data, data) {
			return old.data, nil
		}
	}
	if !json.Valid(data) {
		return nil, wireErrorf("invalid", "object is not JSON")
	}
	return readObject(data)
}
