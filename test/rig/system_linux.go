package rig

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"syscall"
)

// DieWithParent makes the kernel kill the process of cmd when this process ends. Call it before cmd is started.
func DieWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}

// lockPort uses an abstract socket as a lock, which the kernel releases even if the process is killed.
func lockPort(port int) (io.Closer, error) {
	return net.Listen("unix", fmt.Sprint("@meshgw-test-port-", port))
}
