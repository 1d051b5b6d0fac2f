package ratelimits_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature/ratelimits"
)

func FuzzRead(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x0d\x0a\x01a\x12\x06\x0a\x04\x0a\x02ab\x18\x02"))
	f.Add([]byte("\x01\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := ratelimits.Read(body)
		if err != nil {
			return
		}
		for i := range r.Descriptors {
			if d := &r.Descriptors[i]; r.Cost(d) < 0 && !d.Refund {
				t.Errorf("a negative cost without a refund in %x", body)
			}
			_ = r.Descriptors[i].String()
		}
	})
}
