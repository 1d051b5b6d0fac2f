package dataplane

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
)

func TestAStalledLinkIsClosedLaterThanAStalledClient(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		isLink     bool
		stalledFor time.Duration
		wantClosed bool
	}{
		"a client":    {false, 2 * time.Second, true},
		"a busy link": {true, 9 * time.Second, false},
		"a dead link": {true, 11 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := acceptOne(t, nil)
			c.isLink = tt.isLink
			h := &h2Conn{client: c}
			h.conn = http2.Server(c.Conn, c.h2Config(), h, nil)
			c.h2.Store(h)
			now := timeOf(c.waitingSince.Load()).Add(tt.stalledFor)
			if _, closed := c.dropSlow(now, now.Add(-slowAfter)); closed != tt.wantClosed {
				t.Errorf("after %s, closed is %t, want %t", tt.stalledFor, closed, tt.wantClosed)
			}
		})
	}
}
