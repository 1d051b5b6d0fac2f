package respond

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/quota"
)

// longestRetry is the longest Retry-After that clients are left to wait for. The SDKs of OpenAI and Anthropic
// would sleep for days.
const longestRetry = time.Minute

// discourageRetry appends x-should-retry: false if a limit has rejected the request for longer than longestRetry.
func discourageRetry(x *exchange.Exchange, fields []message.Field) []message.Field {
	const name = "x-should-retry"
	isLong := x.LimitDecision.Verdict == quota.Deny && x.LimitDecision.RetryAfter > longestRetry
	if !isLong || headers.HasField(fields, []byte(name)) {
		return fields
	}
	return message.Append(fields, name, []byte("false"))
}
