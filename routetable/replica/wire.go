package replica

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// wireFormat is the version of the protobuf messages that internal/state/formats/routes.proto describes.
const wireFormat = 1

// Limits for data from other nodes.
const (
	maxWire         = 256 << 20 // bytes of a message
	maxObject       = 256 << 10 // bytes of one object
	maxNote         = 4 << 10   // bytes of an author, message or source name
	maxJump         = 1 << 32   // how far a version may be above the newest known one
	maxFirst        = 1 << 48   // the highest version that a node without any accepts
	maxBlocked      = 256       // changesets that wait for others
	maxBlockedBytes = 32 << 20  // bytes of these changesets
	maxUnsent       = 256       // changesets that wait to be sent
	shortSum        = 16        // bytes of the hash in a digest
	maxNodeName     = 256
)

// WireError says why data of another node or a snapshot was rejected. Reason has few
// different values, so it can be the label of a metric.
type WireError struct {
	Reason string // truncated, utf8, too_big, too_far_ahead, format, checksum, invalid
	Detail string
}

// Kind returns Reason. gossip uses it as a label.
func (e *WireError) Kind() string { return e.Reason }

// Error returns the reason and the details.
func (e *WireError) Error() string {
	return "rejected route table message: " + e.Reason + ": " + e.Detail
}

var errUnknownKind = errors.New("unknown kind of object")

func wireErrorf(reason, format string, args ...any) error {
	return &WireError{Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// errTruncated turns an error of protofields into a WireError.
func errTruncated(err error) error { return wireErrorf("truncated", "%v", err) }

// varint returns the value of a varint, or 0 for another type.
func varint(f protofields.Field) uint64 {
	if f.Type != protowire.VarintType {
		return 0
	}
	return f.Number
}

// countFields returns the number of fields with this number. It stops at the first error.
func countFields(data []byte, num protowire.Number) (n int) {
	for f, err := range protofields.All(data) {
		if err != nil {
			break
		}
		if f.Num == num {
			n++
		}
	}
	return n
}

func readText(dst *string, value []byte, limit int) error {
	if len(value) > limit {
		return wireErrorf("too_big", "text of %d bytes", len(value))
	}
	if !utf8.Valid(value) {
		return wireErrorf("utf8", "%q", value)
	}
	*dst = string(value)
	return nil
}

func appendMessage(b []byte, num protowire.Number, body []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, num, protowire.BytesType), body)
}

func appendText(b []byte, num protowire.Number, s string) []byte {
	if s == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendTag(b, num, protowire.BytesType), s)
}

func appendStamp(b []byte, num protowire.Number, s crdt.Stamp) []byte {
	if s.IsZero() {
		return b
	}
	body := make([]byte, 0, 64) // usually stays on the stack, here and in similar places
	return appendMessage(b, num, appendText(protofields.AppendNumber(body, 1, s.Version), 2, s.Node))
}

func readStamp(s *crdt.Stamp, data []byte) error {
	for f, err := range protofields.All(data) {
		switch {
		case err != nil:
			return errTruncated(err)
		case f.Num == 1:
			s.Version = varint(f)
		case f.Num == 2:
			if err := readText(&s.Node, f.Bytes, maxNodeName); err != nil {
				return err
			}
		}
	}
	if s.Version == 0 || s.Node == "" {
		return wireErrorf("invalid", "stamp %s", s)
	}
	return nil
}

func appendVersions(b []byte, num protowire.Number, versions map[string]uint64) []byte {
	for _, node := range slices.Sorted(maps.Keys(versions)) {
		b = appendStamp(b, num, crdt.Stamp{Version: versions[node], Node: node})
	}
	return b
}

func readVersions(versions map[string]uint64, data []byte) error {
	var s crdt.Stamp
	if err := readStamp(&s, data); err != nil {
		return err
	}
	versions[s.Node] = max(versions[s.Node], s.Version)
	if len(versions) > maxAuthors {
		return wireErrorf("too_big", "more than %d authors", maxAuthors)
	}
	return nil
}
