package wire

import (
	"bytes"
	"testing"
	"time"
)

// Nodes of other releases read and write these bytes.
func TestCallsAndAnswersKeepTheirEncoding(t *testing.T) {
	call := Call{Key: 1, Limit: 2, ID: 3, Cost: -4, Plain: true}
	answer := Answer{Key: 1, ID: 3, Allowed: true, Declined: true, Busy: true, Remaining: 5, RetryAfter: 6 * time.Millisecond, NextToken: 7 * time.Millisecond}
	data := answer.Append(call.Append(Header{1, 1}.Append(nil)))
	want := []byte{
		0x17, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 7,
		0x78, 1, 0, 0, 0, 0, 0, 0, 0, 3, 5, 6, 7,
	}
	if !bytes.Equal(data[HeaderSize:], want) {
		t.Errorf("%#v\nwant %#v", data[HeaderSize:], want)
	}
	if _, msgs, _, err := Decode(data, nil); err != nil || len(msgs) != 2 || msgs[0].Call != call || msgs[1].Answer != answer {
		t.Errorf("read %+v, %v", msgs, err)
	}
}
