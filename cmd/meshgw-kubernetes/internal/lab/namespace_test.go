//go:build kubernetes

package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
)

const (
	inside      = "MESHGW_LAB_INSIDE"
	nodeAddress = "10.244.0.1" // of the lab as seen by pods; an Endpoints object may not have a loopback one
)

// enterNamespace runs this test program again in a network namespace of its own, and returns there alone. Pods
// and Gateways have addresses as in a cluster there, and nothing leads outside.
func enterNamespace() error {
	if os.Getenv(inside) == "" {
		cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
		cmd.Env = append(os.Environ(), inside+"=1")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
		runtime.LockOSThread() // Pdeathsig means the death of this thread
		err := cmd.Run()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			os.Exit(exit.ExitCode())
		}
		if err != nil {
			return err
		}
		os.Exit(0)
	}
	for _, setting := range []string{"ip_forward", "conf/all/proxy_arp", "conf/default/proxy_arp"} { // between pods and nodes
		if err := os.WriteFile("/proc/sys/net/ipv4/"+setting, []byte("1"), 0o644); err != nil {
			return err
		}
	}
	return runAll("ip link set lo up", "ip addr add "+nodeAddress+"/32 dev lo", "ip route add local "+balancerNetwork+" dev lo")
}

// runAll runs commands, whose words have no spaces.
func runAll(commands ...string) error {
	for _, line := range commands {
		words := strings.Fields(line)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, out)
		}
	}
	return nil
}

// startAt starts a program in a network namespace of its own, which has an address and a way to the lab. link is a
// name for that.
func startAt(cmd *exec.Cmd, link, address string) error {
	cmd.Args = append([]string{"sh", "-c", `read -r _; exec "$@"`, "sh", cmd.Path}, cmd.Args[1:]...) // once the network is there
	cmd.Path = "/bin/sh"
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	ready, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := start(cmd); err != nil {
		return err
	}
	in := fmt.Sprintf("nsenter -t %d -n ip ", cmd.Process.Pid)
	if err := runAll(
		fmt.Sprintf("ip link add %s type veth peer name eth0 netns %d", link, cmd.Process.Pid),
		in+"addr add "+address+"/32 dev eth0", in+"link set lo up", in+"link set eth0 up", in+"route add default dev eth0",
		"ip link set "+link+" up", "ip route add "+address+"/32 dev "+link+" src "+nodeAddress,
	); err != nil {
		return err
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/neigh/"+link+"/proxy_delay", []byte("0"), 0o644); err != nil { // or a new pod is silent for up to 0.8 s
		return err
	}
	_, err = ready.Write([]byte("\n"))
	return err
}

// starter starts processes from one thread that never ends, so that they die with this process.
var starter = func() chan func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for do := range work {
			do()
		}
	}()
	return work
}()

// processes has every process that start has started.
var processes struct {
	sync.Mutex // guards all; also held while a log file is created
	all        []*os.Process
	running    sync.WaitGroup
}

// stopAll kills all processes and waits until they have ended. It keeps the lock, so that the
// kubelet cannot start another pod before the test program exits.
func stopAll() {
	processes.Lock()
	for _, p := range processes.all {
		_ = p.Kill() // it may have ended already
	}
	processes.running.Wait()
}

func start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	processes.Lock()
	defer processes.Unlock()
	started := make(chan error)
	starter <- func() { started <- cmd.Start() }
	err := <-started
	if err == nil {
		processes.all = append(processes.all, cmd.Process)
		processes.running.Go(func() { _ = cmd.Wait() }) // whoever needs its end looks for what it does
	}
	return err
}
