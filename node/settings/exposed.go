package settings

import (
	"cmp"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// Exposed returns what to do about a file with secrets that other users can read. It is empty if
// they cannot, or if there is no file.
func Exposed(path string) (advice string) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	owner, known := info.Sys().(*syscall.Stat_t)
	if !known {
		return ""
	}
	others := info.Mode().Perm()&0o007 != 0
	group := info.Mode().Perm()&0o070 != 0
	switch {
	case !others && (!group || owner.Uid == 0): // a file of root is given to services by its group
		return ""
	case int(owner.Uid) == os.Geteuid():
		return "set its mode to 0600"
	}
	return "set its group to " + ownGroup() + " and its mode to 0640"
}

// ownGroup returns the name of the group of this process.
func ownGroup() string {
	id := strconv.Itoa(os.Getegid())
	found, err := user.LookupGroupId(id)
	if err != nil {
		return id
	}
	return cmp.Or(found.Name, id)
}
