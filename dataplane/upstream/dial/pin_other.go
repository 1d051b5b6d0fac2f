//go:build !linux

package dial

// pinSocket returns path, because this system cannot connect to a socket through a file descriptor.
func pinSocket(path string) (address string, release func(), err error) { return path, func() {}, nil }
