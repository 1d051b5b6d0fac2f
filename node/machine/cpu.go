package machine

import (
	"io/fs"
	"path"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// CPUQuota returns how many CPUs this process may use, as a fraction: the quota of its
// cgroup or the CPUs that it may run on, whichever is less. GOMAXPROCS alone rounds a
// quota up and is never below two. root is the file system, "/".
func CPUQuota(root fs.FS) float64 {
	cpus := float64(runtime.GOMAXPROCS(0))
	for controllers, group := range cgroups(root) {
		if quota, ok := cgroupQuota(root, controllers, group); ok {
			cpus = min(cpus, quota)
		}
	}
	return cpus
}

// cgroupQuota reads the quota of one cgroup, in CPUs.
func cgroupQuota(root fs.FS, controllers, group string) (cpus float64, ok bool) {
	var quota, period string
	switch {
	case controllers == "":
		quota, period, _ = strings.Cut(readText(root, path.Join("sys/fs/cgroup", group, "cpu.max")), " ")
	case hasController(controllers, "cpu"):
		dir := path.Join("sys/fs/cgroup/cpu", group)
		quota = readText(root, path.Join(dir, "cpu.cfs_quota_us"))
		period = readText(root, path.Join(dir, "cpu.cfs_period_us"))
	}
	most, err := strconv.ParseUint(quota, 10, 64) // "max" and -1 mean no quota
	each, eachErr := strconv.ParseUint(period, 10, 64)
	if err != nil || eachErr != nil {
		return 0, false
	}
	if most == 0 || each == 0 {
		return 0, false
	}
	return float64(most) / float64(each), true
}

// CPUTime returns the CPU time that this process has used, user and system.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
