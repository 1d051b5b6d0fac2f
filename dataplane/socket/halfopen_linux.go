package socket

import (
	"encoding/binary"
	"syscall"

	"golang.org/x/sys/unix"
)

// The layout of the messages of sock_diag(7).
const (
	diagRequestSize = 56 // struct inet_diag_req_v2
	diagStatesAt    = 4  // the offset of the states in the request
	diagPortAt      = 4  // the local port in struct inet_diag_msg
)

// mayHaveHalfOpen reports whether a local TCP port has a connection in the state SYN_RECV. If the kernel does not
// answer, as in some sandboxes, it returns true.
func mayHaveHalfOpen(family byte, port int) bool {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return true
	}
	defer func() { _ = unix.Close(fd) }()
	if unix.Sendto(fd, halfOpenRequest(family), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}) != nil {
		return true
	}
	for buffer := make([]byte, 32<<10); ; {
		n, _, err := unix.Recvfrom(fd, buffer, unix.MSG_DONTWAIT) // the kernel prepares each part before it is read
		if err != nil {
			return true
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return true
		}
		for _, m := range messages {
			if m.Header.Type == unix.NLMSG_DONE {
				return false
			}
			if m.Header.Type != unix.SOCK_DIAG_BY_FAMILY || int(binary.BigEndian.Uint16(m.Data[diagPortAt:])) == port {
				return true
			}
		}
	}
}

// halfOpenRequest returns the message that asks for all TCP sockets in the state SYN_RECV.
func halfOpenRequest(family byte) []byte {
	message := make([]byte, unix.SizeofNlMsghdr+diagRequestSize)
	binary.NativeEndian.PutUint32(message, uint32(len(message)))
	binary.NativeEndian.PutUint16(message[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(message[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	request := message[unix.SizeofNlMsghdr:]
	request[0] = family
	request[1] = unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(request[diagStatesAt:], 1<<unix.BPF_TCP_SYN_RECV)
	return message
}
