package status

import (
	"strings"
	"sync/atomic"
)

// Reloads keeps what the last reload could not do. It is safe for concurrent use.
type Reloads struct {
	failedReload atomic.Pointer[[]string]
	restartFor   atomic.Pointer[[]string]
	badSettings  atomic.Pointer[[]string]
}

// SetUnread records the files that could not be read. err is nil if there are none.
func (r *Reloads) SetUnread(err error) { r.failedReload.Store(errorLines(err)) }

// SetBadSettings records the mistakes in the settings. err is nil if there are none.
func (r *Reloads) SetBadSettings(err error) { r.badSettings.Store(errorLines(err)) }

// SetRestartFor records the keys of the settings whose new values wait for a restart.
func (r *Reloads) SetRestartFor(keys []string) { r.restartFor.Store(&keys) }

// loaded returns the list that p points to.
func loaded(p *atomic.Pointer[[]string]) []string {
	if list := p.Load(); list != nil {
		return *list
	}
	return nil
}

func errorLines(err error) *[]string {
	if err == nil {
		return new([]string)
	}
	return new(strings.Split(err.Error(), "\n"))
}
