package e2e

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"
)

// A wiretap stands between a node and what others are told its address is, and
// keeps what they send: sealed packets and streams that strangers may repeat.
type wiretap struct {
	addr    string
	packets net.PacketConn
	streams net.Listener

	mu      sync.Mutex // guards the rest
	to      string
	packet  [][]byte
	stream  [][]byte
	closers []io.Closer
}

// mostTapped is enough to repeat, and small.
const mostTapped = 500

func newWiretap(t *testing.T) *wiretap {
	t.Helper()
	w := &wiretap{}
	var err error
	if w.streams, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	w.addr = w.streams.Addr().String()
	if w.packets, err = net.ListenPacket("udp", w.addr); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(w.carryPackets)
	wg.Go(func() {
		for {
			c, err := w.streams.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { w.carryStream(c) })
		}
	})
	t.Cleanup(func() {
		_, _ = w.packets.Close(), w.streams.Close()
		w.mu.Lock()
		for _, c := range w.closers {
			_ = c.Close()
		}
		w.mu.Unlock()
		wg.Wait()
	})
	return w
}

// lead has what comes in go on to addr.
func (w *wiretap) lead(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.to = addr
}

func (w *wiretap) carryPackets() {
	buf := make([]byte, 64<<10)
	for {
		n, _, err := w.packets.ReadFrom(buf)
		if err != nil {
			return
		}
		w.mu.Lock()
		if len(w.packet) < mostTapped {
			w.packet = append(w.packet, bytes.Clone(buf[:n]))
		}
		to, err := net.ResolveUDPAddr("udp", w.to)
		w.mu.Unlock()
		if err == nil {
			_, _ = w.packets.WriteTo(buf[:n], to)
		}
	}
}

func (w *wiretap) carryStream(c net.Conn) {
	w.mu.Lock()
	to := w.to
	w.mu.Unlock()
	d, err := net.Dial("tcp", to)
	if err != nil {
		_ = c.Close()
		return
	}
	w.mu.Lock()
	w.closers = append(w.closers, c, d)
	w.mu.Unlock()
	var sent bytes.Buffer
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.Copy(c, d)
		_ = c.Close()
	}()
	_, _ = io.Copy(io.MultiWriter(d, &sent), c)
	_ = d.Close()
	<-done
	w.mu.Lock()
	defer w.mu.Unlock()
	if sent.Len() > 0 && len(w.stream) < mostTapped {
		w.stream = append(w.stream, sent.Bytes())
	}
}

func (w *wiretap) tapped() (packets, streams [][]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.packet), slices.Clip(w.stream)
}

// hostilePacket is one of what a stranger can think of: noise of any length, what
// looks sealed, what is in clear, what was recorded, whole, changed or cut.
func hostilePacket(r *rand.Rand, recorded [][]byte) []byte {
	noise := func(n int, head ...byte) []byte {
		b := append(make([]byte, 0, n+len(head)), head...)
		for range n {
			b = append(b, byte(r.Uint32()))
		}
		return b
	}
	old := bytes.Clone(recorded[r.IntN(len(recorded))])
	switch r.IntN(8) {
	case 0:
		return noise(r.IntN(1400))
	case 1:
		return noise(50+r.IntN(1300), 1) // as AES-GCM begins
	case 2:
		return noise(r.IntN(300), 0xF0, 1) // ours, in clear
	case 3:
		return noise(r.IntN(300), byte(r.IntN(16))) // memberlist's, in clear
	case 4:
		old[r.IntN(len(old))] ^= 1 << r.IntN(8)
		return old
	case 5:
		return old[:r.IntN(len(old))]
	case 6:
		if r.IntN(50) == 0 {
			return noise(60_000, 1) // as long as can be
		}
		return noise(r.IntN(20), 244) // a label
	default:
		return old
	}
}

// A stranger's stream is closed by the node, or after so long.
const strangersPatience = 3 * time.Second

// hostileStream opens a stream and sends one of what a stranger can think of.
func hostileStream(r *rand.Rand, addr string, recorded [][]byte) {
	c, err := net.DialTimeout("tcp", addr, strangersPatience)
	if err != nil {
		return
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(strangersPatience))
	noise := make([]byte, 64<<10)
	for i := range noise {
		noise[i] = byte(r.Uint32())
	}
	old := recorded[r.IntN(len(recorded))]
	switch r.IntN(8) {
	case 0: // silence
	case 1:
		_, _ = c.Write(noise[:r.IntN(2000)])
	case 2: // a state that is said to be as large as memberlist takes, without end
		_, _ = c.Write(binary.BigEndian.AppendUint32([]byte{10}, 20<<20))
		for {
			if _, err := c.Write(noise); err != nil {
				return
			}
		}
	case 3: // the same in clear
		_, _ = c.Write(append([]byte{6}, noise...))
	case 4: // our greeting for a key of its own
		_, _ = c.Write(append([]byte{0xF1, 1, 1}, noise[:24]...))
	case 5: // a greeting as the mesh's own, and then frames of noise
		for _, s := range recorded {
			if s[0] == 0xF1 && len(s) > 27 {
				_, _ = c.Write(append(s[:27:27], append([]byte{0, 1, 0, 0}, noise...)...))
				break
			}
		}
	case 6: // half of what was recorded
		_, _ = c.Write(old[:r.IntN(len(old))])
	default: // all of it
		_, _ = c.Write(old)
	}
	_, _ = io.Copy(io.Discard, c)
}

// Whoever does not hold the key is believed in nothing and costs little.
func TestStrangersAtTheGossipPortAreBelievedInNothing(t *testing.T) {
	packets, streams, seconds := 100_000, 1000, 6
	if raced {
		packets, streams = packets/10, streams/10
	}
	w := newWorld(t)
	e := startEndpoint(t, 0)
	tap, bound := newWiretap(t), freePort(t)
	tap.lead(bound)
	a := w.start("a", "--bind", bound, "--access-log", "errors", "--routes", w.upstreamFile(map[string][]*endpoint{"default": {e}}), "--advertise", tap.addr)
	b := w.start("b", "--join", tap.addr)
	allSee(t, a, b)
	serve(t, a, b)
	if _, err := w.try("meshgw", "ban", "add", "203.0.113.9", "--for", "10m", "--admin", "http://"+b.listen.Admin); err != nil {
		t.Fatal(err)
	}
	var recorded, talks [][]byte
	eventually(t, "there is something to repeat", func() error {
		if recorded, talks = tap.tapped(); len(recorded) < 10 || len(talks) < 3 {
			return fmt.Errorf("%d packets, %d streams", len(recorded), len(talks))
		}
		return nil
	})
	before, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	quiet := startLoad(t, "GET", "/", 200, a)
	quiet.awaitMore(t, 400)
	quietly := p99(quiet.stop())
	rss := a.warmMiB()

	load := startLoad(t, "GET", "/", 200, a)
	most := rss
	attack := attack{addr: bound, recorded: recorded, talks: talks}
	ended := attack.begin(packets, streams, time.Duration(seconds)*time.Second)
	for done := false; !done; {
		select {
		case <-ended:
			done = true
		case <-time.After(50 * time.Millisecond):
		}
		most = max(most, residentMiB(t, a.cmd.Process.Pid))
	}
	results := load.stop()
	loaded := p99(results)
	t.Logf("%d packets and %d streams in %v: p99 of requests %v, %v without; %d MiB resident at most, %d before",
		packets, streams, attack.took.Round(10*time.Millisecond), loaded.Round(10*time.Microsecond), quietly.Round(10*time.Microsecond), most, rss)
	if n := count(results, failed); n > 0 {
		t.Errorf("%d of %d requests failed", n, len(results))
	}
	if most > rss+40 && !raced { // 10 as a rule; 256 streams and 4 MiB of state may be held, and as much again until it is collected
		t.Errorf("strangers cost %d MiB", most-rss)
	}
	if full() && loaded > max(2*quietly, 100*time.Millisecond) { // of a machine that has no other work
		t.Errorf("p99 %v, %v without strangers", loaded, quietly)
	}
	after, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	if after.Routes.Digest != before.Routes.Digest || after.Routes.Version != before.Routes.Version {
		t.Errorf("the table is %+v, was %+v", after.Routes, before.Routes)
	}
	allSee(t, a, b)
	for _, series := range []string{`{reason="undecryptable",what="packet"}`, `{reason="greeting",what="stream"}`, `{reason="broken",what="stream"}`} {
		eventually(t, series+" is counted", func() error {
			if a.metric("meshgw_gossip_refused_total"+series) == 0 {
				return errors.New("none")
			}
			return nil
		})
	}
	bans := func(p *process, want float64) func() error {
		return func() error {
			if n := p.metric("meshgw_bans"); n != want {
				return fmt.Errorf("%v bans", n)
			}
			return nil
		}
	}
	eventually(t, "a knows the ban", bans(a, 1))
	w.run("meshgw", "ban", "remove", "203.0.113.9", "--admin", "http://"+a.listen.Admin)
	eventually(t, "the mesh works on", bans(b, 0))
}

// attack is what strangers do to one node.
type attack struct {
	addr            string
	recorded, talks [][]byte
	took            time.Duration
}

// begin sends so much over about so long; the channel is closed in the end.
func (a *attack) begin(packets, streams int, length time.Duration) <-chan struct{} {
	ended := make(chan struct{})
	began := time.Now()
	var wg sync.WaitGroup
	wg.Go(func() {
		c, err := net.Dial("udp", a.addr)
		if err != nil {
			return
		}
		defer c.Close()
		r := rand.New(rand.NewPCG(1, 1))
		for i := range packets {
			_, _ = c.Write(hostilePacket(r, a.recorded))
			if i%100 == 0 {
				time.Sleep(time.Until(began.Add(length * time.Duration(i) / time.Duration(packets))))
			}
		}
	})
	for i := range streams {
		wg.Go(func() {
			time.Sleep(length * time.Duration(i) / time.Duration(streams))
			hostileStream(rand.New(rand.NewPCG(2, uint64(i))), a.addr, a.talks)
		})
	}
	go func() {
		wg.Wait()
		a.took = time.Since(began)
		close(ended)
	}()
	return ended
}

// warmMiB is what the process has resident once its heap has been used up to where
// it is collected, twice: what comes on top is held by something.
func (p *process) warmMiB() int {
	p.w.t.Helper()
	const cycles = "go_gc_duration_seconds_count"
	for began := p.metric(cycles); p.metric(cycles) < began+2; {
	}
	return residentMiB(p.w.t, p.cmd.Process.Pid)
}
