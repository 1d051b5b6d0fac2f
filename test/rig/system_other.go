//go:build !linux

package rig

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// DieWithParent does nothing, because only Linux can signal a process when its parent ends.
func DieWithParent(*exec.Cmd) {}

// lockPort locks a file, which the kernel unlocks even if the process is killed.
func lockPort(port int) (io.Closer, error) {
	path := filepath.Join(os.TempDir(), fmt.Sprint("meshgw-test-port-", port))
	file, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
