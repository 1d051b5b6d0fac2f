//go:build !linux

package budget

// physicalMemory returns 0, because the machine's memory is unknown on this system.
func physicalMemory() int64 { return 0 }
