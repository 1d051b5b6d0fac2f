package logs_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/internal/telemetry/logs"
)

func TestAStalledAccessFileBlocksNeitherRequestsNorEvents(t *testing.T) {
	events, out := io.Pipe()
	disk, file := io.Pipe() // never read
	log := logs.Open(out, logs.Config{AccessFile: file})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { log.Run(ctx) })
	defer running.Wait()
	defer stop()
	defer disk.Close()

	line := append(bytes.Repeat([]byte("x"), 1023), '\n')
	for range 20 << 10 { // more than both buffers hold
		log.Access.Write(line)
	}
	if _, dropped := log.Dropped(); dropped == 0 {
		t.Error("no line was counted as dropped")
	}
	log.Events.Info().Msg("still here")
	got := make([]byte, 1024)
	n, _ := events.Read(got)
	if !strings.Contains(string(got[:n]), "still here") {
		t.Errorf("got %q, want the event", got[:n])
	}
}
