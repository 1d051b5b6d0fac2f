package rig

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A Delay holds back what a host sends: its packets are routed into a TUN device, wait in this
// process, and leave by the host's real device. Not every kernel has netem.
type Delay struct {
	host Host
	tun  *os.File
	out  int // raw socket in the host's namespace

	mu     sync.Mutex               // guards toHost
	toHost map[string]time.Duration // the delays that To has set, by IP address
}

// queuedPackets is how many packets can wait for each length of delay. Further packets are lost.
const queuedPackets = 16384

// Delay delays all that h sends. With zero, it delays only the packets for the hosts that are passed to To.
func (h Host) Delay(by time.Duration) (*Delay, error) {
	r := &Delay{host: h, toHost: map[string]time.Duration{}}
	if err := inNamespace(h.Space, r.open); err != nil {
		return nil, fmt.Errorf("delay %s: %w", h.IP, err)
	}
	err := IP(
		// The device's default queue would drop a part of each large TCP window.
		fmt.Sprintf("-n %s link set delay0 txqueuelen %d up", h.Space, queuedPackets),
		"-n "+h.Space+" rule add oif "+Device+" lookup main priority 10",
		"-n "+h.Space+" rule add lookup 77 priority 20",
	)
	if err == nil && by > 0 {
		err = r.divert("default")
	}
	if err != nil {
		r.End()
		return nil, err
	}
	go r.run(by)
	return r, nil
}

// To sets the delay of the packets for one host.
func (r *Delay) To(other Host, by time.Duration) error {
	r.mu.Lock()
	r.toHost[other.IP] = by
	r.mu.Unlock()
	return r.divert(other.IP)
}

// divert routes the packets for a destination into the TUN device.
func (r *Delay) divert(destination string) error {
	return IP("-n " + r.host.Space + " route replace " + destination + " dev delay0 src " + r.host.IP + " table 77")
}

// inNamespace has f run within a network namespace. The thread comes back from
// there: were it left to end, the processes that it has started would die with it.
func inNamespace(space string, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer func() { _ = home.Close() }()
	there, err := os.Open("/run/netns/" + space)
	if err != nil {
		return err
	}
	defer func() { _ = there.Close() }()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(f(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

func (r *Delay) open() error {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	req, err := unix.NewIfreq("delay0")
	if err != nil {
		return err
	}
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, req); err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	if err := unix.SetNonblock(fd, true); err != nil { // so that closing ends a read
		return errors.Join(err, unix.Close(fd))
	}
	r.tun = os.NewFile(uintptr(fd), "delay0")
	if r.out, err = unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW); err != nil {
		return err
	}
	return unix.BindToDevice(r.out, Device)
}

// heldPacket is an IPv4 packet that waits to be sent.
type heldPacket struct {
	data []byte
	to   [4]byte
	due  time.Time
}

// run queues packets until the Delay ends. Each length of delay has its own queue, so that no packet waits behind a
// packet for a more distant host.
func (r *Delay) run(usual time.Duration) {
	queues := map[time.Duration]chan heldPacket{}
	defer func() {
		for _, queue := range queues {
			close(queue)
		}
	}()
	buf := make([]byte, 64<<10)
	for {
		n, err := r.tun.Read(buf)
		if err != nil {
			return
		}
		if n < 20 || buf[0]>>4 != 4 {
			continue
		}
		to := [4]byte(buf[16:20])
		r.mu.Lock()
		by := cmp.Or(r.toHost[netip.AddrFrom4(to).String()], usual)
		r.mu.Unlock()
		if queues[by] == nil {
			queues[by] = make(chan heldPacket, queuedPackets)
			go r.send(queues[by])
		}
		select {
		case queues[by] <- heldPacket{data: bytes.Clone(buf[:n]), to: to, due: time.Now().Add(by)}:
		default:
		}
	}
}

// send sends each packet of a queue when it is due.
func (r *Delay) send(queue <-chan heldPacket) {
	for p := range queue {
		time.Sleep(time.Until(p.due))
		_ = unix.Sendto(r.out, p.data, 0, &unix.SockaddrInet4{Addr: p.to}) // what cannot be sent is lost
	}
}

// End lets packets go at once again.
func (r *Delay) End() {
	_ = IP("-n "+r.host.Space+" rule del priority 20", "-n "+r.host.Space+" rule del priority 10")
	_ = r.tun.Close()
	_ = unix.Close(r.out)
}
