package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

// acquire inspects the machine after any other init or join for its data directory has ended. The caller must
// call release.
func acquire(ctx context.Context, o Options) (_ *machine, release func(), _ error) {
	before, err := inspect(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	isNew := !exists(before.dataDir)
	_ = os.MkdirAll(before.dataDir, 0o700)
	dir, err := os.Open(before.dataDir)
	if err != nil {
		return before, func() {}, nil //nolint:nilerr // checkWritable explains why the directory can't be used
	}
	release = func() {
		if isNew {
			_ = os.Remove(before.dataDir) // succeeds only if the command has written nothing
		}
		_ = dir.Close()
	}
	deadline := time.Now().Add(o.Wait + jobTimeout)
	for errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		if time.Now().After(deadline) || !loop.Pause(ctx, 50*time.Millisecond) {
			_ = dir.Close()
			return nil, nil, fmt.Errorf("another 'meshgw init' or 'meshgw join' is still working in %s", before.dataDir)
		}
	}
	m, err := inspect(ctx, o)
	if err != nil {
		release()
		return nil, nil, err
	}
	return m, release, nil
}
