//go:build !linux

package discovery

import "time"

// hasReceived is always true, because only Linux reports when a socket's last packet has arrived.
func hasReceived(int, time.Duration) bool { return true }
