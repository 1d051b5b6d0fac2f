//go:build race

package meshtest

import "runtime"

// The race detector can crash when two processors run timers of one bubble (go.dev/issue/78156).
var _ = runtime.GOMAXPROCS(1)
