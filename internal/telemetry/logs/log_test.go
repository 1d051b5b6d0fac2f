package logs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/test/poll"
)

// file keeps what is written to it; while held, it takes nothing.
type file struct {
	hold sync.Mutex
	mu   sync.Mutex
	text bytes.Buffer
}

func (f *file) Write(p []byte) (int, error) {
	f.hold.Lock()
	defer f.hold.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.text.Write(p)
}

func (f *file) lines() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Split(strings.TrimSuffix(f.text.String(), "\n"), "\n")
}

// running runs f until the function returned is called.
func running(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); f(ctx) }()
	return func() { cancel(); <-done }
}

func TestEveryLineIsWrittenWholeAndInTheOrderOfItsWriter(t *testing.T) {
	f := &file{}
	w := newWriter(f, 64<<10)
	stop := running(w.run)
	const writers, lines = 8, 5000
	var all sync.WaitGroup
	for i := range writers {
		all.Go(func() {
			for n := range lines {
				fmt.Fprintf(w, "%d %d %s\n", i, n, strings.Repeat("x", n%50))
			}
		})
	}
	all.Wait()
	stop()
	next, seen := [writers]int{}, 0
	for _, line := range f.lines() {
		var i, n int
		var rest string
		fmt.Sscanf(line, "%d %d %s", &i, &n, &rest)
		if rest != strings.Repeat("x", n%50) || n < next[i] {
			t.Fatalf("line %q after line %d", line, next[i]-1)
		}
		next[i], seen = n+1, seen+1
	}
	if dropped := int(w.dropped.Load()); seen+dropped != writers*lines || seen == 0 {
		t.Errorf("%d lines written, %d dropped, of %d", seen, dropped, writers*lines)
	}
}

func TestAFileThatTakesNothingMakesNobodyWait(t *testing.T) {
	f := &file{}
	log := Open(f, Config{})
	f.hold.Lock()
	stop := running(log.Run)
	began := time.Now()
	const lines = 100_000
	for range lines {
		log.Requests.Info().Str("path", strings.Repeat("p", 200)).Msg("request")
	}
	log.Events.Info().Msg("isolated") // is not displaced
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("%d lines took %v", lines, took)
	}
	events, requests := log.Dropped()
	if events != 0 || requests == 0 || requests >= lines {
		t.Errorf("dropped %d events and %d requests", events, requests)
	}
	f.hold.Unlock()
	poll.Until(t, "the buffered lines are written", func() bool { return len(f.lines())+int(requests) > lines })
	stop()
	written := f.lines()
	if len(written)+int(requests) != lines+1 || !strings.Contains(strings.Join(written, ""), "isolated") {
		t.Errorf("%d lines written, %d dropped", len(written), requests)
	}
	for _, line := range written {
		if !json.Valid([]byte(line)) {
			t.Fatalf("line %q", line)
		}
	}
}

// slowFile takes a millisecond for each write.
type slowFile struct{ file }

func (f *slowFile) Write(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return f.file.Write(p)
}

func TestAStopWritesTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &slowFile{}
		log := Open(f, Config{})
		stop := running(log.Run)
		log.Requests.Info().Msg("first")
		synctest.Wait() // the writer is busy with that line, so the others become a backlog
		const backlog = 1000
		for range backlog {
			log.Requests.Info().Str("path", strings.Repeat("p", 200)).Msg("request")
		}
		stop()
		if got := len(f.lines()); got != 1+backlog {
			t.Errorf("%d lines were written when Run returned, want %d", got, 1+backlog)
		}
	})
}

func TestAFileThatTakesNothingKeepsNobodyFromEnding(t *testing.T) {
	f := &file{}
	log := Open(f, Config{})
	f.hold.Lock()
	stop := running(log.Run)
	log.Events.Info().Msg("isolated")
	began := time.Now()
	stop()
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("ended after %v", took)
	}
	f.hold.Unlock()
}

// broken takes nothing more after the first line.
type broken struct{ file }

func (f *broken) Write(p []byte) (int, error) {
	n, _ := f.file.Write(p[:bytes.IndexByte(p, '\n')+1])
	return n, io.ErrClosedPipe
}

func TestWhatIsNotTakenIsCounted(t *testing.T) {
	f := &broken{}
	log := Open(f, Config{})
	for range 10 {
		log.Events.Info().Msg("isolated")
	}
	running(log.Run)()
	if events, _ := log.Dropped(); events != 9 || len(f.lines()) != 1 {
		t.Errorf("%d events dropped, %q written", events, f.lines())
	}
}

func TestALineIsWrittenSoon(t *testing.T) {
	f := &file{}
	log := Open(f, Config{Level: zerolog.InfoLevel})
	defer running(log.Run)()
	log.Events.Debug().Msg("not this")
	for _, say := range []string{"one", "two", "three"} {
		log.Events.Info().Msg(say)
		for began := time.Now(); ; time.Sleep(time.Millisecond) {
			if lines := f.lines(); strings.Contains(lines[len(lines)-1], say) {
				break
			}
			if time.Since(began) > 10*time.Second {
				t.Fatalf("%q is not in %q", say, f.lines())
			}
		}
	}
	var line map[string]any
	if err := json.Unmarshal([]byte(f.lines()[0]), &line); err != nil || line["msg"] != "one" || line["level"] != "info" {
		t.Errorf("line %v, %v", line, err)
	}
	if at, err := time.Parse(time.RFC3339Nano, line["time"].(string)); err != nil || (at.Nanosecond() == 0 && strings.Count(line["time"].(string), ".") != 1) {
		t.Errorf("time %v, %v", line["time"], err)
	}
}

func TestTheTimeIsAsZerologWritesIt(t *testing.T) {
	var ours, theirs bytes.Buffer
	Open(io.Discard, Config{}) // sets the form
	for began := time.Now(); time.Since(began) < 5*time.Second; time.Sleep(time.Millisecond) {
		ours.Reset()
		theirs.Reset()
		log, zerologs := zerolog.New(&ours).Hook(new(clock)), zerolog.New(&theirs).With().Timestamp().Logger()
		log.Info().Send()
		zerologs.Info().Send()
		if ours.String() == theirs.String() {
			return // both in the same millisecond
		}
	}
	t.Errorf("%s, zerolog has %s", ours.String(), theirs.String())
}

func TestALineDoesNotAllocate(t *testing.T) {
	log := Open(io.Discard, Config{})
	defer running(log.Run)()
	if n := testing.AllocsPerRun(1000, func() { log.Requests.Info().Int("status", 200).Msg("request") }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkWrite(b *testing.B) {
	w := newWriter(io.Discard, requestBufferSize)
	defer running(w.run)()
	line := []byte(strings.Repeat("x", 500) + "\n")
	b.ReportAllocs()
	b.RunParallel(func(p *testing.PB) {
		for p.Next() {
			w.Write(line)
		}
	})
	b.ReportMetric(float64(w.dropped.Load())/float64(b.N), "dropped/op")
}

func TestWhatLibrariesLogIsForWhoDebugs(t *testing.T) {
	for level, want := range map[zerolog.Level]string{zerolog.InfoLevel: "", zerolog.DebugLevel: "http2: a frame that nobody asked for"} {
		f := &file{}
		l := Open(f, Config{Level: level})
		log.Print("http2: a frame that nobody asked for")
		running(l.Run)()
		var line struct{ Level, From, Msg string }
		err := json.Unmarshal([]byte(f.lines()[0]), &line)
		if line.Msg != want || (want != "" && (err != nil || line.Level != "debug" || line.From != "library")) {
			t.Errorf("at %s: %q", level, f.lines())
		}
	}
}

func TestALongErrorDoesNotKeepItsLineFromBeingWritten(t *testing.T) {
	f := &file{}
	l := Open(f, Config{Level: zerolog.InfoLevel})
	stop := running(l.Run)
	all := make([]error, 100_000)
	for i := range all {
		all[i] = fmt.Errorf("routes[%d]: no upstream \"shp\"", i)
	}
	l.Events.Error().Err(errors.Join(all...)).Msg("not applied")
	stop()
	line := f.lines()[0]
	var event struct{ Msg, Error string }
	if err := json.Unmarshal([]byte(line), &event); err != nil || event.Msg != "not applied" || !strings.HasPrefix(event.Error, "routes[0]: no upstream \"shp\"\n") ||
		!strings.Contains(event.Error, "bytes more") || len(line) > 2*maxError {
		t.Errorf("%v: a line of %d bytes: %.300s", err, len(line), line)
	}
}

func TestANilErrorIsLeftOutOfItsLine(t *testing.T) {
	f := &file{}
	l := Open(f, Config{Level: zerolog.InfoLevel})
	stop := running(l.Run)
	l.Events.Info().Err(nil).Msg("done")
	stop()
	if line := f.lines()[0]; !strings.Contains(line, "done") || strings.Contains(line, `"error"`) {
		t.Errorf("got %s", line)
	}
}

func TestJournaldReadsThePriorityOfEachLine(t *testing.T) {
	f := &file{}
	l := Open(f, Config{Level: zerolog.DebugLevel, Journal: true})
	stop := running(l.Run)
	l.Events.Debug().Msg("detail")
	l.Events.Info().Msg("event")
	l.Events.Warn().Msg("warning")
	l.Events.Error().Msg("error")
	stop()
	var got []string
	for _, line := range f.lines() {
		priority, _, _ := strings.Cut(line, "{")
		got = append(got, priority)
	}
	if want := []string{"<7>", "", "<4>", "<3>"}; !slices.Equal(got, want) { // info is the default
		t.Errorf("got %q, want %q: %q", got, want, f.lines())
	}
}

func TestTheLevelChangesWhileLinesAreWritten(t *testing.T) {
	f, also := &file{}, &file{}
	l := Open(f, Config{Level: zerolog.WarnLevel, Also: also})
	stop := running(l.Run)
	child := l.Events.With().Str("node", "a").Logger()
	child.Info().Msg("one")
	l.SetLevel(zerolog.DebugLevel)
	child.Debug().Msg("two")
	l.SetLevel(zerolog.ErrorLevel)
	child.Warn().Msg("three")
	stop()
	if got := f.lines(); len(got) != 1 || !strings.Contains(got[0], "two") {
		t.Errorf("written: %q", got)
	}
	if got := also.lines(); len(got) != 3 {
		t.Errorf("copied: %q", got)
	}
}

func TestEventsDoNotWaitForAllRequests(t *testing.T) {
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	l := Open(to, Config{})
	for range 20_000 {
		l.Requests.Info().Str("path", strings.Repeat("p", 200)).Msg("request")
	}
	stop := running(l.Run)
	some := make([]byte, 32<<10)
	if _, err := io.ReadFull(from, some); err != nil { // the requests are being written
		t.Fatal(err)
	}
	l.Events.Error().Msg("isolated")
	var rest bytes.Buffer
	for !strings.Contains(rest.String(), "isolated") {
		time.Sleep(2 * time.Millisecond) // a slow reader
		n, err := from.Read(some)
		if err != nil {
			t.Fatal(err)
		}
		rest.Write(some[:n])
	}
	if rest.Len() > 1<<20 {
		t.Errorf("%d bytes of requests came first", rest.Len())
	}
	go func() { _, _ = io.Copy(io.Discard, from) }()
	stop()
	to.Close()
}
