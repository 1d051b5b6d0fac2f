package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// backgroundTimeout bounds the waits of a request that has no client, which could otherwise end it by leaving.
const backgroundTimeout = 30 * time.Second

// ChooseTarget implements feature.Proxy.
func (p proxy) ChooseTarget(x *exchange.Exchange) { p.server.forwarder.ChooseTarget(x) }

// Background implements feature.Proxy.
func (p proxy) Background(from *exchange.Exchange, fields []message.Field, receive func(*exchange.Exchange) error) {
	s := p.server
	sub := s.derive(from, stageRouted, cloneFields(fields))
	target := *from.Target
	target.Timeouts.Request = exchange.Shorter(target.Timeouts.Request, backgroundTimeout)
	target.Timeouts.Idle = exchange.Shorter(target.Timeouts.Idle, backgroundTimeout)
	sub.x.Target = &target
	s.spawn(func() {
		sub.x.Memory.Open(s.load.Memory)
		defer sub.x.Memory.Close()
		sub.x.Memory.Add(subrequestCost)
		sub.forward(receive)
	})
}
