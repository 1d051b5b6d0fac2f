package http3

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"testing"
)

// hesitantReader returns one byte at a time, and a timeout before each byte.
type hesitantReader struct {
	in        io.Reader
	hasWaited bool
}

func (r *hesitantReader) Read(p []byte) (int, error) {
	r.hasWaited = !r.hasWaited
	if r.hasWaited {
		return 0, os.ErrDeadlineExceeded
	}
	return r.in.Read(p[:1])
}

// readFrames returns the payloads of all frames, and the error that has ended them.
func readFrames(in io.Reader) (payloads []string, err error) {
	r := frameReader{in: bufio.NewReaderSize(in, controlBuffer)}
	untilInTime := func(step func() error) error {
		for {
			if err := step(); !errors.Is(err, os.ErrDeadlineExceeded) {
				return err
			}
		}
	}
	for {
		if err := untilInTime(r.next); err != nil {
			return payloads, err
		}
		if err := untilInTime(func() error { _, err := r.readPayload(); return err }); err != nil {
			return payloads, err
		}
		payloads = append(payloads, string(r.payload))
	}
}

func FuzzTimeoutsDoNotChangeTheFrames(f *testing.F) {
	f.Add([]byte("\x04\x02\x06\x01\x40\x21\x80\x00\x00\x03abc\x00\x00"))
	f.Add([]byte("\x01\xff\xff\xff\xff\xff\xff\xff\xffa"))
	f.Fuzz(func(t *testing.T, input []byte) {
		want, wantErr := readFrames(bytes.NewReader(input))
		got, err := readFrames(&hesitantReader{in: bytes.NewReader(input)})
		if !slices.Equal(got, want) || !errors.Is(err, wantErr) {
			t.Errorf("got %q and %v with timeouts, but %q and %v without", got, err, want, wantErr)
		}
		if readControl(&frameReader{in: bufio.NewReader(bytes.NewReader(input))}) == nil {
			t.Error("a control stream has ended without an error")
		}
	})
}
