package http2_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	xnet "golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// Whatever fields there are, a decoder of HPACK gets them back, in lower case.
func TestFieldsAreEncodedAsHPACKHasIt(t *testing.T) {
	names := strings.Fields("accept content-type Cookie authorization x-a via WWW-Authenticate set-cookie location x-" + strings.Repeat("long-", 40))
	rapid.Check(t, func(t *rapid.T) {
		status := rapid.SampledFrom([]int{200, 204, 206, 304, 400, 404, 500, 101, 302, 503}).Draw(t, "status")
		block, want := http2.AppendStatus(nil, status), fmt.Sprintf(":status=%d\n", status)
		for range rapid.IntRange(0, 10).Draw(t, "fields") {
			name, value := rapid.SampledFrom(names).Draw(t, "name"), strings.Repeat("v", rapid.SampledFrom([]int{0, 1, 126, 127, 128, 300, 20_000}).Draw(t, "length"))
			block = http2.AppendField(block, []byte(name), []byte(value))
			want += strings.ToLower(name) + "=" + value + "\n"
		}
		if got := decoded(t, block); got != want {
			t.Fatalf("got %.200q, want %.200q", got, want)
		}
	})
	got := decoded(t, http2.AppendRequest(nil, "GET", "https", []byte("a.test"), []byte("/a"), ""))
	got += decoded(t, http2.AppendRequest(nil, "CONNECT", "http", []byte("b.test"), []byte("/"), "websocket"))
	if want := ":method=GET\n:scheme=https\n:authority=a.test\n:path=/a\n:method=CONNECT\n:scheme=http\n:authority=b.test\n:path=/\n:protocol=websocket\n"; got != want {
		t.Errorf("requests: %q", got)
	}
}

func decoded(t interface{ Fatal(args ...any) }, block []byte) string {
	var text strings.Builder
	d := hpack.NewDecoder(4096, func(f hpack.HeaderField) { fmt.Fprintf(&text, "%s=%s\n", f.Name, f.Value) })
	if _, err := d.Write(block); err != nil || d.Close() != nil {
		t.Fatal("it cannot be decoded", err)
	}
	return text.String()
}

// peer is the other side of a connection in memory.
type peer struct {
	net.Conn
	*xnet.Framer              // of the test
	replies      *xnet.Framer // of listen
	frames       chan string  // that have come: type, stream and, of GOAWAY and RST_STREAM, the code
}

// meet returns both sides.
func meet(t *testing.T) (ours net.Conn, theirs *peer) {
	t.Helper()
	ours, other := net.Pipe()
	t.Cleanup(func() { other.Close() })
	return ours, &peer{Conn: other, Framer: xnet.NewFramer(other, other), replies: xnet.NewFramer(other, nil), frames: make(chan string, 1000)}
}

// listen reads what comes, and acknowledges SETTINGS and, if answers is set, PINGs.
func (p *peer) listen(answers bool) {
	defer close(p.frames)
	for {
		f, err := p.ReadFrame()
		if err != nil {
			return
		}
		text := fmt.Sprint(f.Header().Type, f.Header().StreamID)
		switch f := f.(type) {
		case *xnet.SettingsFrame:
			if !f.IsAck() {
				_ = p.replies.WriteSettingsAck()
			}
		case *xnet.PingFrame:
			if !f.IsAck() && answers {
				_ = p.replies.WritePing(true, f.Data)
			}
		case *xnet.GoAwayFrame:
			text += " " + f.ErrCode.String()
		case *xnet.RSTStreamFrame:
			text += " " + f.ErrCode.String()
		}
		p.frames <- text
	}
}

// all returns the frames that have come so far, without SETTINGS and WINDOW_UPDATE.
func (p *peer) all() (frames []string) {
	for {
		select {
		case f, ok := <-p.frames:
			if !ok {
				return frames
			}
			if !strings.HasPrefix(f, "SETTINGS") && !strings.HasPrefix(f, "WINDOW_UPDATE 0") {
				frames = append(frames, f)
			}
		default:
			return frames
		}
	}
}

// handler serves by a function.
type handler func(s *http2.Stream)

func (h handler) Serve(s *http2.Stream)   { h(s) }
func (handler) Ended(*http2.Stream, bool) {}
func (handler) Full()                     {}
func (handler) Violated(string)           {}

func config() *http2.Config {
	return &http2.Config{HeadLimit: 32 << 10, Silence: 30 * time.Second, Reply: 10 * time.Second, Progress: 10 * time.Second, Streams: 10}
}

func request(p *peer, stream uint32, end bool) error {
	return p.WriteHeaders(xnet.HeadersFrameParam{
		StreamID: stream, BlockFragment: http2.AppendRequest(nil, "GET", "http", []byte("a.test"), []byte("/"), ""), EndHeaders: true, EndStream: end,
	})
}

// serve runs a server's side until the test ends, and greets it.
func serve(t *testing.T, h handler, answers bool) (*http2.Conn, *peer) {
	t.Helper()
	return serveWith(t, config(), h, answers)
}

func serveWith(t *testing.T, cfg *http2.Config, h handler, answers bool) (*http2.Conn, *peer) {
	t.Helper()
	ours, theirs := meet(t)
	c := http2.Server(ours, cfg, h, []byte(xnet.ClientPreface))
	go theirs.listen(answers)
	go c.Run()
	if err := theirs.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		c.Wait()
	})
	return c, theirs
}

func TestAConnectionWithoutStreamsEndsAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := serve(t, func(*http2.Stream) {}, true)
		for range 10 { // a client that asks whether the connection is there wants it
			time.Sleep(20 * time.Second)
			if err := p.WritePing(false, [8]byte{}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if c.Err() != nil {
			t.Fatalf("it ended under a client that uses it: %v", c.Err())
		}
		p.all()
		time.Sleep(2 * time.Minute)
		if got := fmt.Sprint(p.all()); got != "[GOAWAY 0 NO_ERROR]" || c.Err() == nil {
			t.Errorf("%s, %v", got, c.Err())
		}
	})
}

// handlers returns how many goroutines of this test handle requests, or wait for the next one. Those of an earlier test
// in real time may still be ending.
func handlers() (n int) {
	stacks := make([]byte, 1<<20)
	for stack := range bytes.SplitSeq(stacks[:runtime.Stack(stacks, true)], []byte("\n\n")) {
		if bytes.Contains(stack, []byte("synctest bubble")) && bytes.Contains(stack, []byte("http2.(*Conn).runHandler(")) {
			n++
		}
	}
	return n
}

func TestOneGoroutineServesRequestsInTurnAndEndsWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		served := 0
		_, p := serve(t, func(*http2.Stream) { served++ }, true)
		synctest.Wait()
		before := handlers()
		for stream := uint32(1); stream < 10; stream += 2 {
			if err := request(p, stream, true); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if more := handlers() - before; served != 5 || more != 1 {
			t.Errorf("%d requests left %d goroutines", served, more)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if more := handlers() - before; more != 0 {
			t.Errorf("%d goroutines are left on an idle connection", more)
		}
	})
}

// Streams are used again for later requests, which may be those of other clients behind one proxy.
func TestARequestHasNothingOfThoseBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got string
		_, p := serve(t, func(s *http2.Stream) {
			got = fmt.Sprintf("%s %v ", s.Head.Path, s.Served)
			for _, f := range s.Head.Fields {
				got += fmt.Sprintf("%s=%s ", f.Name, f.Value)
			}
			body, _ := io.ReadAll(s)
			got, s.Served = got+string(body), true
			_ = s.SendHead(http2.AppendStatus(nil, 204), true, true)
		}, true)
		for i, fields := range []int{5, 0, 2, 9, 1, 0, 0, 3} {
			stream, path, body := uint32(2*i+1), fmt.Sprint("/", i), strings.Repeat("b", i%3/2)
			block, want := http2.AppendRequest(nil, "POST", "http", []byte("a.test"), []byte(path), ""), path+" false "
			for k := range fields {
				block, want = http2.AppendField(block, fmt.Append(nil, "x-", k), []byte(path)), want+fmt.Sprintf("x-%d=%s ", k, path)
			}
			err := p.WriteHeaders(xnet.HeadersFrameParam{StreamID: stream, BlockFragment: block, EndHeaders: true, EndStream: body == ""})
			if body != "" {
				err = errors.Join(err, p.WriteData(stream, true, []byte(body)))
			}
			synctest.Wait()
			if frames := fmt.Sprint(p.all()); err != nil || got != want+body || frames != fmt.Sprintf("[HEADERS %d]", stream) {
				t.Errorf("got %q, want %q; %s, %v", got, want+body, frames, err)
			}
		}
	})
}

func TestTheGoroutinesOfABurstServeTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const burst = 64
		begin, cfg := make(chan struct{}), config()
		cfg.Streams = burst + 1
		_, p := serveWith(t, cfg, func(*http2.Stream) { <-begin }, true)
		synctest.Wait()
		before := handlers()
		for stream := uint32(1); stream < 2*burst; stream += 2 {
			if err := request(p, stream, true); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // or the first to return could serve the last request
		close(begin)
		synctest.Wait()
		if kept := handlers() - before; kept != burst {
			t.Errorf("%d of %d goroutines wait for the next request", kept, burst)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if left := handlers() - before; left != 0 {
			t.Errorf("%d goroutines are left on an idle connection", left)
		}
	})
}

func TestASilentClientIsAskedWhetherItIsThere(t *testing.T) {
	for _, answers := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, p := serve(t, func(s *http2.Stream) { _, _ = s.Next() }, answers)
			if err := request(p, 1, false); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)
			if alive := c.Err() == nil; alive != answers {
				t.Errorf("it answers: %v; it is connected: %v", answers, alive)
			}
			if pings := strings.Count(fmt.Sprint(p.all()), "PING"); pings == 0 || pings > 20 {
				t.Errorf("%d PINGs", pings)
			}
		})
	}
}

// After a whole response there is time for the rest of the request. A part of one is reset at once.
func TestOnlyAWholeResponseWaitsForTheRequest(t *testing.T) {
	for _, whole := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			waited := make(chan time.Duration, 1)
			_, p := serve(t, func(s *http2.Stream) {
				_ = s.SendHead(http2.AppendStatus(nil, 401), true, whole)
				began := time.Now()
				s.Drain(1<<20, 2*time.Second, began.Add(time.Minute))
				waited <- time.Since(began)
			}, true)
			if err := request(p, 1, false); err != nil {
				t.Fatal(err)
			}
			if took := <-waited; (took == 2*time.Second) != whole || (took == 0) == whole {
				t.Errorf("whole response: %v; waited %v", whole, took)
			}
		})
	}
}

// Some clients read the response only once they have sent all.
func TestASlowUploadIsDrainedAsLongAsItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waited := make(chan time.Duration, 1)
		_, p := serve(t, func(s *http2.Stream) {
			_ = s.SendHead(http2.AppendStatus(nil, 413), true, true)
			began := time.Now()
			s.Drain(1<<20, 2*time.Second, began.Add(time.Minute))
			waited <- time.Since(began)
		}, true)
		if err := request(p, 1, false); err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			time.Sleep(time.Second)
			if err := p.WriteData(1, i == 9, []byte("piece")); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if took := <-waited; took != 10*time.Second || strings.Contains(fmt.Sprint(p.all()), "RST_STREAM") {
			t.Errorf("drained for %v", took)
		}
	})
}

// Whoever leaves serves what had been asked before the client was told, and nothing after.
func TestALeavingServerLosesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		served := make(chan struct{}, 10)
		c, p := serve(t, func(s *http2.Stream) {
			served <- struct{}{}
			_ = s.SendHead(http2.AppendStatus(nil, 204), true, true)
		}, false)
		synctest.Wait()
		c.Leave()
		synctest.Wait()
		if got := fmt.Sprint(p.all()); got != "[GOAWAY 0 NO_ERROR PING 0]" {
			t.Errorf("first %s", got)
		}
		if err := errors.Join(request(p, 1, true), p.WritePing(true, [8]byte([]byte("leaving!")))); err != nil {
			t.Fatal(err)
		}
		_ = request(p, 3, true) // may find it closed
		synctest.Wait()
		if got := fmt.Sprint(p.all()); (got != "[HEADERS 1 GOAWAY 0 NO_ERROR]" && got != "[GOAWAY 0 NO_ERROR HEADERS 1]") || len(served) != 1 {
			t.Errorf("then %s, served %d", got, len(served))
		}
		time.Sleep(2 * time.Second)
		if c.Err() == nil {
			t.Error("it is still open")
		}
	})
}

func TestARequestThatCrossesTheGoAwayDoesNotCountAsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, p := serve(t, func(s *http2.Stream) { _ = s.SendHead(http2.AppendStatus(nil, 204), true, true) }, false)
		synctest.Wait()
		c.Leave()
		if !c.HasDelivered() {
			t.Error("HasDelivered is false for an idle connection")
		}
		if err := request(p, 1, true); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if c.HasDelivered() {
			t.Error("HasDelivered is true after a further request")
		}
	})
}

// A client that takes nothing of one answer gets the others, and one that takes nothing at
// all is let go.
func TestAnAnswerThatIsNotTakenHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errs := make(chan error, 1)
		_, p := serve(t, func(s *http2.Stream) {
			s.Limit(http2.Limits{Write: time.Minute})
			_ = s.SendHead(http2.AppendStatus(nil, 200), true, false)
			if _, err := s.Write(make([]byte, 100_000)); err != nil { // more than the window that it has
				errs <- err
				return
			}
			_ = s.WriteLast(nil)
		}, true)
		_ = request(p, 1, true)
		synctest.Wait()
		if err := errors.Join(p.WriteWindowUpdate(0, 1<<20), request(p, 3, true), p.WriteWindowUpdate(3, 100_000)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := fmt.Sprint(p.all()); !strings.Contains(got, "HEADERS 3") || strings.Count(got, "DATA 3") < 7 {
			t.Errorf("the second gets %s", got)
		}
		time.Sleep(61 * time.Second)
		if len(errs) != 1 {
			t.Error("the first is still waited for")
		}
		if got := fmt.Sprint(p.all()); !strings.Contains(got, "RST_STREAM 1 INTERNAL_ERROR") {
			t.Errorf("the first gets %s", got)
		}
	})
}

// What the endpoint has not begun is told apart from what it may have.
func TestWhatWasNotBegunIsKnown(t *testing.T) {
	for name, test := range map[string]struct {
		end      func(p *peer) error
		notBegun [2]bool // of the first stream, and the second
	}{
		"GOAWAY":         {func(p *peer) error { return errors.Join(p.WriteGoAway(1, xnet.ErrCodeNo, nil), p.Close()) }, [2]bool{false, true}},
		"REFUSED_STREAM": {func(p *peer) error { return errors.Join(p.WriteRSTStream(3, xnet.ErrCodeRefusedStream), p.Close()) }, [2]bool{false, true}},
		"CANCEL":         {func(p *peer) error { return errors.Join(p.WriteRSTStream(3, xnet.ErrCodeCancel), p.Close()) }, [2]bool{}},
		"end":            {func(p *peer) error { return p.Close() }, [2]bool{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ours, p := meet(t)
			c := http2.Client(ours, config())
			go c.Run()
			if _, err := io.ReadFull(p.Conn, make([]byte, len(xnet.ClientPreface))); err != nil {
				t.Fatal(err)
			}
			go p.listen(true)
			if err := p.WriteSettings(); err != nil {
				t.Fatal(err)
			}
			<-c.Ready()
			var streams [2]*http2.Stream
			for i := range streams {
				if !c.Reserve() {
					t.Fatal("no place")
				}
				s, err := c.Request(http2.AppendRequest(nil, "GET", "http", []byte("a"), []byte("/"), ""), true, false, http2.Limits{})
				if err != nil {
					t.Fatal(err)
				}
				streams[i] = s
			}
			synctest.Wait()
			if err := test.end(p); err != nil {
				t.Fatal(err)
			}
			for i, s := range streams {
				if _, err := s.Answer(); err == nil || errors.Is(err, http2.ErrNotBegun) != test.notBegun[i] {
					t.Errorf("%s: stream %d ends with %v", name, i, err)
				}
				s.Close(http2.Cancel)
			}
		})
	}
}

// Bodies of many streams, written at once and read at leisure, arrive whole.
func TestManyStreamsShareAConnection(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		c := http2.Server(conn, config(), handler(func(s *http2.Stream) { // echoes
			_ = s.SendHead(http2.AppendStatus(nil, 200), true, false)
			if _, err := io.Copy(s, s); err == nil {
				_ = s.WriteLast(nil)
			}
		}), nil)
		_ = c.Run()
		c.Wait()
	}()
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c := http2.Client(conn, config())
	ran := make(chan error, 1)
	go func() { ran <- c.Run() }()
	<-c.Ready()
	var all sync.WaitGroup
	for i := range 10 {
		all.Go(func() {
			body := bytes.Repeat([]byte{byte(i), 1, 2}, 200_000)
			if !c.Reserve() {
				t.Error("no place")
				return
			}
			s, err := c.Request(http2.AppendRequest(nil, "POST", "http", []byte("a"), []byte("/"), ""), false, false, http2.Limits{})
			if err != nil {
				t.Error(err)
				return
			}
			defer s.Close(http2.Cancel)
			go func() { _ = s.WriteLast(body) }()
			if _, err := s.Answer(); err != nil {
				t.Error(err)
				return
			}
			if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, body) {
				t.Errorf("%d of %d bytes, %v", len(got), len(body), err)
			}
		})
	}
	all.Wait()
	c.Leave()
	<-ran
}

// Whatever comes, a connection ends when its input does, and its functions with it.
func FuzzServer(f *testing.F) {
	var seed bytes.Buffer
	fr := xnet.NewFramer(&seed, nil)
	_ = fr.WriteSettings(xnet.Setting{ID: xnet.SettingInitialWindowSize, Val: 10})
	block := http2.AppendRequest(nil, "POST", "http", []byte("a"), []byte("/"), "")
	_ = fr.WriteHeaders(xnet.HeadersFrameParam{StreamID: 1, BlockFragment: block[:3], PadLength: 3, Priority: xnet.PriorityParam{StreamDep: 3}})
	_ = fr.WriteContinuation(1, true, block[3:])
	_ = fr.WriteDataPadded(1, false, []byte("body"), []byte{0, 0})
	_ = fr.WriteWindowUpdate(1, 100)
	_ = fr.WritePing(false, [8]byte{})
	_ = fr.WriteHeaders(xnet.HeadersFrameParam{StreamID: 1, BlockFragment: http2.AppendField(nil, []byte("a"), []byte("b")), EndHeaders: true, EndStream: true})
	_ = fr.WriteHeaders(xnet.HeadersFrameParam{StreamID: 3, BlockFragment: block, EndHeaders: true})
	_ = fr.WriteRSTStream(3, xnet.ErrCodeCancel)
	_ = fr.WriteGoAway(0, xnet.ErrCodeNo, nil)
	f.Add(seed.Bytes())
	f.Add([]byte{0, 0, 0, 9, 4, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, input []byte) {
		ours, theirs := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, theirs) }()
		c := http2.Server(ours, config(), handler(func(s *http2.Stream) {
			_ = s.SendHead(http2.AppendStatus(nil, 200), true, false)
			_, _ = io.Copy(s, s)
			s.Trailers()
		}), []byte(xnet.ClientPreface))
		go func() {
			_, _ = theirs.Write(input)
			theirs.Close()
		}()
		_ = c.Run()
		c.Wait()
	})
}

// Whatever an endpoint sends, streams end when the connection does.
func FuzzClient(f *testing.F) {
	var seed bytes.Buffer
	fr := xnet.NewFramer(&seed, nil)
	_ = fr.WriteSettings(xnet.Setting{ID: xnet.SettingMaxConcurrentStreams, Val: 10})
	_ = fr.WriteHeaders(xnet.HeadersFrameParam{StreamID: 1, BlockFragment: http2.AppendStatus(nil, 103), EndHeaders: true})
	_ = fr.WriteHeaders(xnet.HeadersFrameParam{StreamID: 1, BlockFragment: http2.AppendField(http2.AppendStatus(nil, 200), []byte("content-length"), []byte("4")), EndHeaders: true})
	_ = fr.WriteData(1, true, []byte("body"))
	_ = fr.WriteWindowUpdate(3, 100)
	_ = fr.WriteRSTStream(3, xnet.ErrCodeRefusedStream)
	_ = fr.WriteGoAway(1, xnet.ErrCodeNo, nil)
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, input []byte) {
		ours, theirs := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, theirs) }()
		c := http2.Client(ours, config())
		var all sync.WaitGroup
		for range 3 {
			if !c.Reserve() {
				continue
			}
			s, err := c.Request(http2.AppendRequest(nil, "POST", "http", []byte("a"), []byte("/"), ""), false, false, http2.Limits{})
			if err != nil {
				continue
			}
			all.Go(func() {
				defer s.Close(http2.Cancel)
				var sending sync.WaitGroup
				sending.Go(func() { _ = s.WriteLast(make([]byte, 100_000)) })
				defer sending.Wait()
				for h, err := s.Answer(); err == nil; h, err = s.Answer() {
					if h.Status >= 200 {
						_, _ = io.Copy(io.Discard, s)
						s.Reset(http2.Cancel)
						return
					}
				}
			})
		}
		go func() {
			_, _ = theirs.Write(input)
			theirs.Close()
		}()
		_ = c.Run()
		all.Wait()
	})
}
