package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/meshgw/meshgw/node/machine"
)

// passedSockets returns the names of the sockets that systemd has kept for this process.
func passedSockets() []string {
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		return nil
	}
	return strings.FieldsFunc(os.Getenv("LISTEN_FDNAMES"), func(r rune) bool { return r == ':' })
}

// releaseSockets makes systemd close the sockets of a node that has failed. Otherwise the ports would accept
// connections that no process answers, for as long as the node cannot start.
func releaseSockets(names []string) {
	for _, name := range names {
		if machine.NotifySystemd("FDSTOREREMOVE=1\nFDNAME="+name) != nil {
			return
		}
	}
}

// permissionHint names this process's user and the owner of what it could not access. It returns "" for other errors.
func permissionHint(err error) string {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) {
		return ""
	}
	path, _ := filepath.Abs(denied.Path)
	info, err := os.Stat(path)
	for err != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		info, err = os.Stat(path)
	}
	if err != nil {
		return ""
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("This process runs as user %s. The owner of %s is user %s, and its mode is %04o.",
		userName(os.Geteuid()), path, userName(int(owner.Uid)), info.Mode().Perm())
}

func userName(uid int) string {
	id := strconv.Itoa(uid)
	if u, err := user.LookupId(id); err == nil {
		return id + " (" + u.Username + ")"
	}
	return id
}
