package http2_test

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
)

const (
	roundTrip = 240 * time.Millisecond
	mebibyte  = 1 << 20
)

// carry copies from one connection to another, with a delay of half a round trip.
func carry(from, to net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, 10_000)
	defer close(queue)
	go func() {
		defer to.Close()
		for p := range queue {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data)
		}
	}()
	buf := make([]byte, 128<<10)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		queue <- packet{append([]byte(nil), buf[:n]...), time.Now().Add(roundTrip / 2)}
	}
}

// distantPair is a client and a distant server, which share a memory budget.
type distantPair struct {
	t      *testing.T
	client *http2.Conn
	memory *budget.Budget
}

// withDistantPair runs test, and then checks that all memory was given back.
func withDistantPair(t *testing.T, isLink bool, memory int64, h handler, test func(*distantPair)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cfg := config()
		cfg.Streams = 1000
		cfg.LargeWindows = isLink
		cfg.Memory = budget.New(memory, new(atomic.Int64), 0)
		near, nearWire := net.Pipe()
		far, farWire := net.Pipe()
		go carry(nearWire, farWire)
		go carry(farWire, nearWire)
		server := http2.Server(far, cfg, h, nil)
		client := http2.Client(near, cfg)
		go server.Run()
		go client.Run()
		<-client.Ready()
		time.Sleep(roundTrip)
		test(&distantPair{t: t, client: client, memory: cfg.Memory})
		client.Close()
		server.Close()
		server.Wait()
		time.Sleep(time.Minute)
		if used := cfg.Memory.Used(); used != 0 {
			t.Errorf("%d bytes of the budget are still in use", used)
		}
		if !cfg.Memory.TakeSpeculative(memory / 8) {
			t.Error("a head start was not given back")
		}
	})
}

func (p *distantPair) open(path string, end bool) *http2.Stream {
	p.t.Helper()
	if !p.client.Reserve() {
		p.t.Fatal("the connection has no free stream")
	}
	block := http2.AppendRequest(nil, "POST", "http", []byte("a.test"), []byte(path), "")
	s, err := p.client.Request(block, end, false, http2.Limits{})
	if err != nil {
		p.t.Fatal(err)
	}
	return s
}

// transfer uploads a body, reads the response, and returns the number of round trips that this took.
func (p *distantPair) transfer(upload, download int) int {
	p.t.Helper()
	began := time.Now()
	s := p.open("/", upload == 0)
	defer s.Close(http2.Cancel)
	if upload > 0 {
		if err := s.WriteLast(make([]byte, upload)); err != nil {
			p.t.Fatal(err)
		}
	}
	if n, err := io.Copy(io.Discard, s); err != nil || n != int64(download) {
		p.t.Fatalf("got %d bytes and %v, want %d bytes", n, err, download)
	}
	return int(time.Since(began) / roundTrip)
}

// sends returns a handler that reads the request and responds with size bytes. It never responds to /idle.
func sends(size int) handler {
	body := make([]byte, size)
	return func(s *http2.Stream) {
		if string(s.Head.Path) == "/idle" {
			s.AwaitReset(time.Hour)
			return
		}
		_, _ = io.Copy(io.Discard, s)
		_ = s.SendHead(http2.AppendStatus(nil, 200), true, false)
		_ = s.WriteLast(body)
	}
}

func TestDistantTransfersTakeFewRoundTrips(t *testing.T) {
	for name, tt := range map[string]struct {
		isLink           bool
		upload, download int
		least, most      int
	}{
		"1 MB down a link":   {true, 0, 1e6, 1, 1},
		"20 MB down a link":  {true, 0, 20e6, 3, 6},
		"1 MB up a link":     {true, 1e6, 0, 2, 2},
		"20 MB up a link":    {true, 20e6, 0, 4, 7},
		"20 MB from clients": {false, 20e6, 0, 20, 26},
	} {
		t.Run(name, func(t *testing.T) {
			withDistantPair(t, tt.isLink, 256*mebibyte, sends(tt.download), func(p *distantPair) {
				if got := p.transfer(tt.upload, tt.download); got < tt.least || got > tt.most {
					p.t.Errorf("took %d round trips, want %d to %d", got, tt.least, tt.most)
				}
			})
		})
	}
}

func TestStalledAndIdleStreamsDoNotSlowDownALink(t *testing.T) {
	withDistantPair(t, true, 1024*mebibyte, sends(20e6), func(p *distantPair) {
		for range 20 {
			defer p.open("/idle", true).Close(http2.Cancel)
		}
		stalled := p.open("/", true)
		defer stalled.Close(http2.Cancel)
		if got := p.transfer(0, 20e6); got > 6 {
			p.t.Errorf("took %d round trips, want at most 6", got)
		}
		if unread, _ := stalled.Waiting(); unread != mebibyte {
			p.t.Errorf("the stalled stream holds %d bytes, want 1 MiB", unread)
		}
	})
}

func TestIdleStreamsOfALinkLeaveOptionalMemoryForTransfers(t *testing.T) {
	const limit = 128 * mebibyte
	withDistantPair(t, true, limit, sends(20e6), func(p *distantPair) {
		for range 100 {
			defer p.open("/idle", false).Close(http2.Cancel)
		}
		time.Sleep(roundTrip)
		const handlers = 2 * mebibyte
		if used := p.memory.Used(); used > limit/8+handlers {
			p.t.Errorf("idle streams hold %d bytes, want about an eighth of %d", used, limit)
		}
		if got := p.transfer(0, 20e6); got > 10 {
			p.t.Errorf("took %d round trips without a head start, want at most 10", got)
		}
	})
}

func TestAFewLargeWindowsDoNotKeepTheOtherWindowsOfALinkSmall(t *testing.T) {
	withDistantPair(t, true, 256*mebibyte, sends(40e6), func(p *distantPair) {
		for range 5 {
			stalled := p.open("/", true)
			defer stalled.Close(http2.Cancel)
			if _, err := io.CopyN(io.Discard, stalled, 10e6); err != nil {
				p.t.Fatal(err)
			}
		}
		for range 40 { // these take the remaining head starts
			defer p.open("/idle", true).Close(http2.Cancel)
		}
		if got := p.transfer(0, 40e6); got > 50 {
			p.t.Errorf("took %d round trips, want at most 50, as with a window of 1 MiB", got)
		}
	})
}

func TestALinkHasSmallWindowsWhileMemoryIsTight(t *testing.T) {
	withDistantPair(t, true, 128*mebibyte, sends(1e6), func(p *distantPair) {
		p.memory.Add(65 * mebibyte)
		defer p.memory.Add(-65 * mebibyte)
		if got := p.transfer(0, 1e6); got < 15 {
			p.t.Errorf("took only %d round trips, so the window was larger than 64 KiB", got)
		}
	})
}

func TestTheWindowOfASlowStreamDoesNotGrowOnALink(t *testing.T) {
	const pieces, size = 100, 64 << 10
	trickle := func(s *http2.Stream) {
		_ = s.SendHead(http2.AppendStatus(nil, 200), true, false)
		for range pieces {
			_, _ = s.Write(make([]byte, size))
			time.Sleep(time.Second)
		}
		s.AwaitReset(time.Hour)
	}
	withDistantPair(t, true, 256*mebibyte, trickle, func(p *distantPair) {
		s := p.open("/", true)
		defer s.Close(http2.Cancel)
		if _, err := io.CopyN(io.Discard, s, pieces*size); err != nil {
			p.t.Fatal(err)
		}
		if used := p.memory.Used(); used >= 2*mebibyte {
			p.t.Errorf("the stream holds %d bytes, want about 1 MiB", used)
		}
	})
}
