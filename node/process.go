package node

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/node/config"
	"github.com/meshgw/meshgw/node/datadir"
)

// process describes this process to the parts of a node. Its fields do not change once the node has opened its
// data directory.
type process struct {
	cfg      config.Config                 // the settings with which the node has started
	live     atomic.Pointer[config.Config] // the newest settings; only the live settings of config.Setting are read from it
	build    string                        // the version of the program
	log      zerolog.Logger                // for events
	started  time.Time
	dir      *datadir.Dir
	identity datadir.Identity

	now         func() time.Time                        // the wall clock
	cpuTime     func() time.Duration                    // the CPU time that the node has used
	listen      func(addr string) (net.Listener, error) // opens a TCP port
	isSimulated bool                                    // listen does not use the network of this machine
}
