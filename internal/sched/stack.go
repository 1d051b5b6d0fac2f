package sched

import "runtime"

// GrowStack gives a goroutine that has just begun a stack of 8 KiB: the runtime grows the stack for the frame of this
// function. Later it would have to copy all frames, which takes more instructions than the rest of a small request.
func GrowStack() { reserve(false) }

//go:noinline
func reserve(isUsed bool) {
	if isUsed { // never true, so no time is spent on clearing room
		var room [6 << 10]byte
		runtime.KeepAlive(&room)
	}
}
