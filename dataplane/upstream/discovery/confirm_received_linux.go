package discovery

import (
	"time"

	"golang.org/x/sys/unix"
)

// hasReceived reports whether data or an acknowledgment has arrived at a TCP socket within the given time.
func hasReceived(fd int, within time.Duration) bool {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && time.Duration(min(info.Last_data_recv, info.Last_ack_recv))*time.Millisecond < within
}
