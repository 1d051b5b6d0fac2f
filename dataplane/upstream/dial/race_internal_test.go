package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const hangs = time.Hour

// dialed is how a place answers: after a time, with a connection unless refused.
type dialed struct {
	after   time.Duration
	refused bool
}

func TestTheFirstPlaceThatCanBeReachedIsTaken(t *testing.T) {
	for _, tt := range []struct {
		name   string
		places []dialed
		want   int // -1 = none
		took   time.Duration
		late   []int // reached after that
	}{
		{"one", []dialed{{after: 300 * time.Millisecond}}, 0, 300 * time.Millisecond, nil},
		{"the first is quick enough", []dialed{{after: 249 * time.Millisecond}, {}}, 0, 249 * time.Millisecond, nil},
		{"the first refuses", []dialed{{after: time.Millisecond, refused: true}, {after: time.Millisecond}}, 1, 2 * time.Millisecond, nil},
		{"the first hangs", []dialed{{after: hangs}, {after: time.Millisecond}}, 1, 251 * time.Millisecond, nil},
		{"two hang", []dialed{{after: hangs}, {after: hangs}, {after: time.Millisecond}}, 2, 501 * time.Millisecond, nil},
		{"the first is slow, the second slower", []dialed{{after: 300 * time.Millisecond}, {after: 200 * time.Millisecond}}, 0, 300 * time.Millisecond, []int{1}},
		{"all refuse", []dialed{{refused: true}, {refused: true}}, -1, 0, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				var running sync.WaitGroup
				var late []int
				begun := time.Now()
				c, place, err := Race(ctx, running.Go, len(tt.places), func(ctx context.Context, i int) (net.Conn, error) {
					wait := time.NewTimer(tt.places[i].after)
					defer wait.Stop()
					stop := ctx.Done()
					if tt.places[i].after < hangs {
						stop = nil // as a connection that has just been opened
					}
					select {
					case <-wait.C:
					case <-stop:
						return nil, ctx.Err()
					}
					if tt.places[i].refused {
						return nil, errors.New("refused")
					}
					one, _ := net.Pipe()
					return one, nil
				}, func(i int, _ net.Conn) { late = append(late, i) })
				took := time.Since(begun)
				running.Wait()
				if err != nil {
					place = -1
				}
				if place != tt.want || (c != nil) != (err == nil) || took != tt.took || !slices.Equal(late, tt.late) {
					t.Errorf("place %d (%v) after %v, late %v; want %d after %v, late %v", place, err, took, late, tt.want, tt.took, tt.late)
				}
			})
		})
	}
}

func TestFamiliesOfAddressesTakeTurns(t *testing.T) {
	six, four := netip.MustParseAddrPort("[::1]:80"), netip.MustParseAddrPort("127.0.0.1:80")
	if got, want := alternate([]netip.AddrPort{six, six, six, four}), []netip.AddrPort{six, four, six, six}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
