// Package engine follows the containers of a Docker engine.
//
// client.go calls the engine's API. inventory.go combines listings and events without I/O, and watch.go connects the two.
package engine

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Container is what the program knows about a container. Its maps and slices must not be modified.
type Container struct {
	ID      string
	Name    string
	Labels  map[string]string
	Created time.Time // in whole seconds
	Ports   []int     // the exposed TCP ports, in ascending order

	IsRunning bool
	// IsReady means that the container runs, is healthy if it has a health check, and has not got its stop signal.
	IsReady   bool
	IsRemoved bool // the container was removed less than a minute ago

	IsOnHost  bool                  // the container uses the host's network
	Addresses map[string]netip.Addr // by network name
}

// Listed is a container as the engine has reported it.
type Listed struct {
	Container
	NetworkOf  string    // the ID or name of the container whose network it uses, if any
	StopSignal int       // zero if the signal's name is unknown
	Started    time.Time // when it last started, as of its latest inspection
}

const (
	sigkill = 9
	sigterm = 15
)

// signalNumber converts a container's stop signal to the number that events have. The numbers are those of Linux, even
// if this program runs on another system.
func signalNumber(name string) int {
	if name == "" {
		return sigterm
	}
	if number, err := strconv.Atoi(name); err == nil {
		return number
	}
	name = strings.TrimPrefix(strings.ToUpper(name), "SIG")
	for base, number := range map[string]int{"RTMIN": 34, "RTMAX": 64} {
		if rest, ok := strings.CutPrefix(name, base); ok {
			offset, _ := strconv.Atoi(rest) // zero without an offset
			return number + offset
		}
	}
	numbers := map[string]int{
		"HUP": 1, "INT": 2, "QUIT": 3, "ABRT": 6, "KILL": 9, "USR1": 10,
		"USR2": 12, "ALRM": 14, "TERM": 15, "WINCH": 28, "PWR": 30,
	}
	return numbers[name]
}
