package observe

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// keyMask hides API keys in the URLs that the access log shows. It covers the parameters of all routes, because a key
// is also in the URL of a request that matches no route, and in the Referer of later requests. Its zero value hides
// nothing.
type keyMask struct {
	tables [3]*live.Table // may be nil
}

// keyMaskFor returns the mask for a request, which may have no table or an earlier one.
func (rec *Recorder) keyMaskFor(x *exchange.Exchange) (m keyMask) {
	current := rec.Table.Load()
	m.tables[0] = current
	if x.Table != current {
		m.tables[1] = x.Table
	}
	if current.Trial != nil {
		m.tables[2] = current.Trial.Live
	}
	return m
}

func (m keyMask) apply(address []byte) []byte {
	for _, t := range m.tables {
		if t != nil && t.Compiled.HasQueryKeys() {
			address = message.MaskQuery(address, t.Compiled.IsQueryKey)
		}
	}
	return address
}
