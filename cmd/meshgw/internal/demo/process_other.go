//go:build unix && !linux

package demo

import "syscall"

// childAttr keeps Ctrl-C from the child, so that the mesh is whole while the last requests
// end.
func childAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
