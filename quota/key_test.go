package quota

import (
	"testing"
	"time"
)

// Keys are stored and sent to other nodes, so they must never change. These are the keys of 0.9.0.
func TestKeysStayTheSame(t *testing.T) {
	counting := make([]byte, 5000)
	for i := range counting {
		counting[i] = byte(i)
	}
	secret := Secret(counting)
	rate, monthly := &Limit{Name: "orders"}, &Limit{Name: "orders", Monthly: true}
	now := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		length        int
		rate, monthly Key
	}{
		{0, 0xed3598494cec5327, 0x63645ed7a41b4f44},
		{1, 0xfccd4674ef3521fc, 0xa79a2d84c42d1a70},
		{7, 0xd12782098ab3dd34, 0x02bb7f26146276a7},
		{8, 0x82a609c2bd41e23f, 0x67ec17a5d4ef4065},
		{16, 0xaafa7321f23fd789, 0xd649e3e7749ef197},
		{111, 0x71e385b1f89953a8, 0x2a514b6d74ed53b5},
		{112, 0x7463afc9d2d37240, 0x20262d0f44b0bf81},
		{113, 0xec39628d369da26c, 0x1486209274ebaec0},
		{120, 0xfe4ed1ea1786ce75, 0xf0396e8c6424ab25},
		{121, 0x1e07389712866dd8, 0x76a3a7c864a33e15},
		{300, 0x5b8af69799367318, 0x4c0fac6be497f7b1},
		{5000, 0x62ef995b05b1dc40, 0xa820e9af04e26f4f},
	} {
		subject := counting[:c.length]
		if r, m := secret.Key(rate, subject), secret.KeyAt(monthly, subject, now); r != c.rate || m != c.monthly {
			t.Errorf("a subject of %d bytes: got %#x and %#x, want %#x and %#x", c.length, r, m, c.rate, c.monthly)
		}
		if n := testing.AllocsPerRun(1000, func() { secret.Key(rate, subject) }); n > 0 {
			t.Errorf("a subject of %d bytes: got %v allocations", c.length, n)
		}
	}
}
