package exchange_test

import (
	"sync"
	"testing"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

type pooledConn struct{ isClosed bool }

func (c *pooledConn) Close() error {
	c.isClosed = true
	return nil
}

// A client may disconnect just as its response ends. The connection must then be either closed or reusable, never both.
func TestAConnectionIsReleasedAsOpenOnlyIfADisconnectDoesNotCloseIt(t *testing.T) {
	t.Parallel()
	for name, race := range map[string]func(disconnect, release func()){
		"disconnect first": func(disconnect, release func()) { disconnect(); release() },
		"release first":    func(disconnect, release func()) { release(); disconnect() },
		"at once": func(disconnect, release func()) {
			var both sync.WaitGroup
			both.Go(disconnect)
			both.Go(release)
			both.Wait()
		},
	} {
		var watcher exchange.DisconnectWatcher
		var conn pooledConn
		var isOpen bool
		watcher.Reset()
		watcher.CloseOnDisconnect(&conn)
		race(watcher.SetClosed, func() { isOpen = watcher.ReleaseConn() })
		if isOpen == conn.isClosed {
			t.Errorf("%s: released as open: %v, closed: %v", name, isOpen, conn.isClosed)
		}
	}
}
