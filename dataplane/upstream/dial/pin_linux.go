package dial

import (
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

var errNoProc = errors.New("unix sockets cannot be checked, because /proc is not available")

// pinSocket returns an address that leads to the file at path until release is called, even if somebody replaces
// the file with a symbolic link. path must have no links, so a link that has appeared since its check is refused.
func pinSocket(path string) (address string, release func(), err error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	address = "/proc/self/fd/" + strconv.Itoa(fd)
	release = func() { _ = unix.Close(fd) }
	switch opened, err := os.Readlink(address); {
	case err != nil:
		release()
		return "", nil, errNoProc
	case strings.TrimSuffix(opened, " (deleted)") != path: // a service that restarts deletes its socket
		release()
		return "", nil, ErrSocketNotAllowed
	}
	return address, release, nil
}
