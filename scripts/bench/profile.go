//go:build linux

package main

import (
	"errors"
	"fmt"
	"os/exec"
)

// profileFile is where the compiler looks for what to optimise.
const profileFile = "cmd/meshgw/default.pgo"

// profile records where a node spends its time under load, for the compiler.
func (b *bench) profile() error {
	meshgw := b.meshgw()
	if meshgw == nil {
		return errors.New("meshgw is not among the peers")
	}
	node, err := b.launch(meshgw, 0, true, 1)
	if err != nil {
		return err
	}
	ways := append(b.ways(), way{body: "1k", conns: 10, streams: 64})
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", node.setup.Admin, b.seconds*len(ways))
	recorded := make(chan error, 1)
	go func() {
		const kernel = `linux\.Syscall6$` // beside its time the compiler would take most of our own functions for cold
		recorded <- exec.CommandContext(b.ctx, "go", "tool", "pprof", "-proto", "-ignore", kernel, "-output", profileFile, url).Run()
	}()
	for _, way := range ways {
		if _, err := b.load(node, way, "", b.seconds); err != nil {
			return errors.Join(err, <-recorded)
		}
	}
	return <-recorded
}
