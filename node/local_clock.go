package node

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
)

// setClock implements Node.SetClock.
func (l *localNode) setClock(offset time.Duration) error {
	if !l.Config.AllowChaos {
		return api.NewProblem(http.StatusForbidden, "this node was not started with --allow-chaos")
	}
	l.Log.Warn().Stringer("offset", offset).Msg("wall clock shifted for a test")
	l.skew.Store(int64(offset))
	return nil
}

// withSkew returns an Environment whose wall clock is ahead by offset nanoseconds.
func (w Environment) withSkew(offset *atomic.Int64) Environment {
	right := w.now
	w.Now = func() time.Time { return right().Add(time.Duration(offset.Load())) }
	return w
}
