//go:build linux

package main

import (
	"strconv"

	"github.com/prometheus/procfs"
)

// watchCore returns a function that tells, in per cent of the time since, how long a core was idle and how long the host of a
// virtual machine ran others on it. They show when a figure is that of the machine rather than of a proxy.
func watchCore(core string) func() (idle, stolen float64) {
	before := coreTimes(core)
	return func() (idle, stolen float64) {
		now := coreTimes(core)
		all := max(total(now)-total(before), 0.01)
		return 100 * (now.Idle - before.Idle) / all, 100 * (now.Steal - before.Steal) / all
	}
}

// coreTimes returns zeros if /proc cannot be read.
func coreTimes(core string) procfs.CPUStat {
	proc, _ := procfs.NewDefaultFS()
	stat, _ := proc.Stat()
	number, _ := strconv.ParseInt(core, 10, 64)
	return stat.CPU[number]
}

func total(t procfs.CPUStat) float64 {
	return t.User + t.Nice + t.System + t.Idle + t.Iowait + t.IRQ + t.SoftIRQ + t.Steal
}
