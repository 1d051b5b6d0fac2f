//go:build !linux

package hostaddr

// Interfaces returns the network interfaces that are up. The default route is known only
// on Linux.
func Interfaces() ([]Interface, error) { return upInterfaces() }
