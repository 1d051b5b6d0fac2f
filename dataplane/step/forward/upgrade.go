package forward

import (
	"errors"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

var errUnexpectedUpgrade = errors.New("switch to a protocol that the client did not ask for")

// checkUpgrade accepts a 101 only if the client has asked for that protocol.
func checkUpgrade(x *exchange.Exchange) error {
	if !message.IsUpgradeTo(x.Attempt.Response.Fields, x.Upgrade) {
		return errUnexpectedUpgrade
	}
	return nil
}
