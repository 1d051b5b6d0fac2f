package rig

import (
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"time"
)

// A Process is a program that has been started.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	err   error // how it ended; valid when ended is closed
}

// Start starts cmd. On Linux, the process dies with this one, even if this one is killed.
func Start(cmd *exec.Cmd) (*Process, error) {
	DieWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has been started and has not ended. p may be nil.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Signal sends a signal. It fails if the process has ended.
func (p *Process) Signal(s syscall.Signal) error {
	if !p.Running() {
		return errors.New("the process has ended")
	}
	return p.cmd.Process.Signal(s)
}

// Kill ends the process as kill -9 does, also a frozen one, and waits for its end.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // it may have ended by itself
	<-p.ended
}

// Freeze stops the process until Thaw: its sockets stay open, and nobody answers.
func (p *Process) Freeze() error { return p.Signal(syscall.SIGSTOP) }

// Thaw lets a frozen process go on.
func (p *Process) Thaw() error { return p.Signal(syscall.SIGCONT) }

// Stop asks the process to end, as an operator does, and waits for that.
func (p *Process) Stop(within time.Duration) error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.ended:
		return p.err
	case <-time.After(within):
		return fmt.Errorf("still running %v after it was told to stop", within)
	}
}

// Err returns why the process failed, or nil if its exit code was 0. Call it when it has ended.
func (p *Process) Err() error { return p.err }

// ExitCode returns the exit code of a process that has ended; -1 if a signal ended it.
func (p *Process) ExitCode() int { return p.cmd.ProcessState.ExitCode() }
