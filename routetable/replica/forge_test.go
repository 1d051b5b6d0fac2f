package replica_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// forged returns a message from node z with one object at a given version.
func forged(t *testing.T, version uint64) []byte {
	t.Helper()
	return forge(version, 0, "future", `{"name":"future","hologram":true}`)
}

// forgedObject returns a message with an object of the given size.
func forgedObject(t *testing.T, version uint64, name string, size int) []byte {
	t.Helper()
	return forge(version, 0, name, `{"name":"`+name+`","hologram":"`+strings.Repeat("x", size)+`"}`)
}

// forgedAfter returns a message that depends on a changeset which does not exist.
func forgedAfter(t *testing.T, version uint64, name string, size int) []byte {
	t.Helper()
	return forge(version, version-1, name, `{"name":"`+name+`","hologram":"`+strings.Repeat("x", size)+`"}`)
}

func forge(version, after uint64, name, object string) []byte {
	return forgeKind(version, after, "route", name, object)
}

func forgeKind(version, after uint64, kind, name, object string) []byte {
	field := func(num protowire.Number, parts ...[]byte) []byte {
		var body []byte
		for _, p := range parts {
			body = append(body, p...)
		}
		return protowire.AppendBytes(protowire.AppendTag(nil, num, protowire.BytesType), body)
	}
	number := func(num protowire.Number, n uint64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, num, protowire.VarintType), n)
	}
	stamp := [][]byte{number(1, version), field(2, []byte("z"))}
	var seen []byte
	if after > 0 {
		seen = field(2, number(1, after), field(2, []byte("nobody")))
	}
	entry := field(1,
		field(1, []byte(kind)), field(2, []byte(name)), field(3, stamp...),
		field(6, []byte(object)), field(99, []byte("hologram")))
	return append(number(1, 1), field(2, field(1, stamp...), seen, field(7, entry))...)
}
