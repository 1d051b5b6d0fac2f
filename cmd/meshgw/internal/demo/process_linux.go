package demo

import "syscall"

// childAttr makes the kernel kill the child if this process dies. Ctrl-C only reaches
// this process, so that the mesh is whole while the last requests end.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
