//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

// tail measures the slowest thousandth of the requests. meshgw is one of ten nodes then, checks its endpoint and gets an
// edit each second, but not while it would disturb the others on its core. The other nine stand for other machines: their
// files are in memory, and they run only while the load's core has nothing else to do.
func (b *bench) tail(meshgw *peer) error {
	dir, err := os.MkdirTemp("/dev/shm", "meshgw-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	defer b.stopAll()
	other := *meshgw
	other.binary, other.command = "chrt", func(s *setup) ([]string, error) {
		args, err := meshgw.command(s)
		return append([]string{"--idle", "0", meshgw.binary}, args...), err
	}
	if _, err := b.otherNodes(&other, "tail", dir, true); err != nil {
		return err
	}
	peers := slices.Clone(b.peers)
	peers[slices.Index(peers, meshgw)] = meshgw.variant(meshgw.name, func(s *setup) { s.Checked, s.Join = true, seedAddr })
	ctx, stop := context.WithCancel(b.ctx)
	edited := make(chan error, 1)
	var isMeasured atomic.Bool
	go func() { edited <- editEachSecond(ctx, seedAdmin, &isMeasured) }()
	got, err := b.latencyRounds(peers, 3000, func(name string) { isMeasured.Store(name == meshgw.name) })
	stop()
	table(fmt.Sprintf("p99.9 at 3,000 requests/s, meshgw in a mesh of ten with an edit each second, %d rounds of %d s", b.rounds, b.seconds), "", "ms", "ms above direct")
	for _, name := range append([]string{"direct"}, names(peers)...) {
		above := slices.Clone(got[name]["p999"])
		for i := range min(len(above), len(got["direct"]["p999"])) {
			above[i] -= got["direct"]["p999"][i]
		}
		row(name, spread(got[name]["p999"]), spread(above))
	}
	return errors.Join(err, <-edited)
}

// editEachSecond changes a route at the admin port of a node while isWanted is set, until ctx ends.
func editEachSecond(ctx context.Context, admin string, isWanted *atomic.Bool) error {
	for n := 0; loop.Pause(ctx, time.Second); n++ {
		if !isWanted.Load() {
			continue
		}
		file := fmt.Sprintf("routes: [{name: edited, hosts: [e%d.example.com], upstream: up}]", n)
		resp, err := http.Post("http://"+admin+"/v1/routes?strict=false", "application/yaml", strings.NewReader(file))
		if err != nil {
			return err
		}
		if _ = resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("an edit was answered with %s", resp.Status)
		}
	}
	return nil
}
