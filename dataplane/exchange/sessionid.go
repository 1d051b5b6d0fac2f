package exchange

import "bytes"

// This file wraps the session id of a service together with the signed name of the endpoint that issued it. Any node
// can then route the session without shared state. A wrapped id has the form "mg.ENDPOINT.ID".

const (
	prefix         = "mg."
	endpointLength = 22 // the length of a value in live.StickyCookies
)

// WrapSessionID returns the id for the client.
func WrapSessionID(endpoint string, id []byte) []byte {
	b := make([]byte, 0, len(prefix)+len(endpoint)+1+len(id))
	return append(append(append(append(b, prefix...), endpoint...), '.'), id...)
}

// UnwrapSessionID returns the parts of a wrapped id. If value is not wrapped, endpoint is nil and id is value. It does not
// verify the endpoint, so that a service gets its own id back even after the endpoint was removed.
func UnwrapSessionID(value []byte) (endpoint, id []byte) {
	rest, ok := bytes.CutPrefix(value, []byte(prefix))
	if !ok || len(rest) <= endpointLength+1 || rest[endpointLength] != '.' {
		return nil, value
	}
	return rest[:endpointLength], rest[endpointLength+1:]
}
