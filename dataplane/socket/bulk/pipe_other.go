//go:build !linux

package bulk

import (
	"errors"
	"syscall"
)

// kernelPipe is never used on this system, because only Linux can splice.
type kernelPipe struct{}

func takeKernelPipe() *kernelPipe                           { return nil }
func (*kernelPipe) release(bool)                            {}
func (*kernelPipe) fill(syscall.RawConn, int) int           { return 0 }
func (*kernelPipe) drain(syscall.RawConn, int) (int, error) { return 0, errors.ErrUnsupported }
func unread(syscall.RawConn) int                            { return 0 }
