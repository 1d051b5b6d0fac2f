package http2

import (
	"testing"

	"golang.org/x/net/http2/hpack"
)

func TestNamesOfTheStaticTableAreSentByTheirIndex(t *testing.T) {
	for index := 15; index <= 61; index++ {
		known, err := hpack.NewDecoder(0, nil).DecodeFull([]byte{0x80 | byte(index)})
		if err != nil {
			t.Fatal(err)
		}
		if got := staticName([]byte(known[0].Name)); got != index {
			t.Errorf("%s: got the index %d, want %d", known[0].Name, got, index)
		}
	}
	if got := staticName([]byte("x-request-id")); got != 0 {
		t.Errorf("another name has the index %d", got)
	}
}
