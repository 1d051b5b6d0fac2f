package jetstream

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// denials remembers the subjects to which the login was not allowed to publish. The server reports that apart from the
// request, which then times out as it does in an outage.
type denials struct {
	mu sync.Mutex
	at map[string]time.Time
}

// rememberFor is longer than any request waits.
const rememberFor = 30 * time.Second

// note takes an asynchronous error of the connection.
func (d *denials) note(err error) {
	_, quoted, ok := strings.Cut(err.Error(), `Permissions Violation for Publish to "`)
	if !ok {
		return
	}
	subject, _, _ := strings.Cut(quoted, `"`)
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.at, func(_ string, at time.Time) bool { return time.Since(at) > rememberFor })
	d.at[subject] = time.Now()
}

// since returns an ErrDenied if subject, or a request about stream, was denied after the given time.
func (d *denials) since(began time.Time, subject, stream string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for denied, at := range d.at {
		isAboutStream := strings.HasPrefix(denied, "$JS.") && strings.HasSuffix(denied, "."+stream)
		if !at.Before(began) && (denied == subject || isAboutStream) {
			return fmt.Errorf("%w: the login may not publish to %s", broker.ErrDenied, denied)
		}
	}
	return nil
}
