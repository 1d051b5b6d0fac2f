package budget

import "golang.org/x/sys/unix"

// physicalMemory returns the bytes of memory that the machine has, or 0 if that is unknown.
func physicalMemory() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}
