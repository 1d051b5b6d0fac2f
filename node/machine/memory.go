package machine

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
)

// CgroupMemory returns the used and the allowed bytes of the strictest cgroup of this
// process; zeros if there is no limit. The page cache does not count, because the
// kernel frees it before it kills a process. root is the file system, "/".
func CgroupMemory(root fs.FS) (used, limit float64) {
	for controllers, group := range cgroups(root) {
		var dir, usage, statPrefix string
		var bounds []string
		switch {
		case controllers == "":
			dir = path.Join("sys/fs/cgroup", group)
			usage = "memory.current"
			bounds = []string{"memory.max", "memory.high"} // beyond memory.high, the kernel all but stops the process
		case hasController(controllers, "memory"):
			dir = path.Join("sys/fs/cgroup/memory", group)
			usage = "memory.usage_in_bytes"
			statPrefix = "total_"
			bounds = []string{"memory.limit_in_bytes"}
		default:
			continue
		}
		most := lowestLimit(root, dir, bounds)
		if most == 0 || (limit > 0 && most >= limit) {
			continue
		}
		now, err := strconv.ParseFloat(readText(root, path.Join(dir, usage)), 64)
		if err != nil {
			continue
		}
		stats := readText(root, path.Join(dir, "memory.stat"))
		pageCache := cgroupStat(stats, statPrefix+"inactive_file") + cgroupStat(stats, statPrefix+"active_file")
		used = max(0, now-pageCache)
		limit = most
	}
	return used, limit
}

// lowestLimit returns the lowest of the limits in the named files of dir, or 0 if there is no limit.
func lowestLimit(root fs.FS, dir string, names []string) (lowest float64) {
	for _, name := range names {
		limit, err := strconv.ParseFloat(readText(root, path.Join(dir, name)), 64) // "max" means no limit
		isLimit := err == nil && limit > 0 && limit < 1<<62
		if isLimit && (lowest == 0 || limit < lowest) {
			lowest = limit
		}
	}
	return lowest
}

func cgroupStat(text, name string) float64 {
	for line := range strings.Lines(text) {
		if field, value, ok := strings.Cut(strings.TrimSpace(line), " "); ok && field == name {
			n, _ := strconv.ParseFloat(value, 64) // 0 if it is not a number
			return n
		}
	}
	return 0
}

// BoundMemory sets the memory limit of the Go runtime to nine tenths of the cgroup's
// limit. The garbage collector then works harder before the kernel kills the process.
// The rest is for memory that Go does not count, such as the program's code. GOMEMLIMIT takes
// precedence.
func BoundMemory() {
	if bound := memoryBound(os.DirFS("/")); bound > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bound)
	}
}

func memoryBound(root fs.FS) int64 {
	_, limit := CgroupMemory(root)
	return int64(limit / 10 * 9)
}

// HeapMemory returns the bytes that the Go runtime uses and its limit; zeros if there is
// no limit.
func HeapMemory() (used, limit float64) {
	most := debug.SetMemoryLimit(-1)
	if most == math.MaxInt64 {
		return 0, 0
	}
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return float64(samples[0].Value.Uint64() - samples[1].Value.Uint64()), float64(most)
}
