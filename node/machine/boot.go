package machine

import (
	"io/fs"
)

// BootID returns an identifier that changes with each start of the operating system. It is
// empty if the system has none.
func BootID(root fs.FS) string {
	return readText(root, "proc/sys/kernel/random/boot_id")
}
