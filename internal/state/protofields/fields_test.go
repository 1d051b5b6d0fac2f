package protofields_test

import (
	"errors"
	"reflect"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

func TestAllYieldsEachTypeOfField(t *testing.T) {
	b := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 300)
	b = protowire.AppendFixed32(protowire.AppendTag(b, 2, protowire.Fixed32Type), 7)
	b = protowire.AppendFixed64(protowire.AppendTag(b, 3, protowire.Fixed64Type), 8)
	b = protowire.AppendString(protowire.AppendTag(b, 4, protowire.BytesType), "text")
	var got []protofields.Field
	for f, err := range protofields.All(b) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, f)
	}
	if len(got) != 4 || got[0].Number != 300 || got[1].Number != 7 || got[2].Number != 8 || string(got[3].Bytes) != "text" || got[3].Num != 4 {
		t.Errorf("got %+v", got)
	}
}

func FuzzAll(f *testing.F) {
	f.Add([]byte{8, 1, 18, 1, 'x'})
	f.Add([]byte{18, 9, 'x'})
	f.Fuzz(func(t *testing.T, b []byte) {
		failed := false
		for field, err := range protofields.All(b) {
			if failed {
				t.Fatal("a field after an error")
			}
			failed = err != nil
			if failed && !errors.Is(err, protofields.ErrMalformed) {
				t.Errorf("got %v", err)
			}
			if len(field.Bytes) > len(b) {
				t.Errorf("%d bytes out of %d", len(field.Bytes), len(b))
			}
		}
	})
}

func TestAMessageReadsWhatItAppends(t *testing.T) {
	type fields struct {
		text  string
		bytes []byte
		yes   bool
		count int
		at    int64
		small uint8
		rate  float64
	}
	message := func(f *fields) protofields.Message {
		return protofields.Message{1: &f.text, 2: &f.bytes, 3: &f.yes, 4: &f.count, 5: &f.at, 7: &f.small, 8: &f.rate}
	}
	want := fields{"text", []byte{1}, true, 5, 1 << 40, 7, 0.5}
	data := message(&want).Append(nil, 100)
	data = protowire.AppendVarint(protowire.AppendTag(data, 6, protowire.VarintType), 1) // of a newer version
	var got fields
	if err := message(&got).Read(data, 100); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if err := message(&got).Read(data, 3); !errors.Is(err, protofields.ErrMalformed) {
		t.Errorf("a text that is too long: %v", err)
	}
}
