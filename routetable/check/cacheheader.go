package check

import "bytes"

// ControlsCaches reports whether name is Cache-Control, or a header that overrides Cache-Control in a CDN or a proxy. The
// names of targeted headers end in -Cache-Control by convention (RFC 9213).
func ControlsCaches(name []byte) bool {
	const general = "cache-control"
	suffix := name[max(0, len(name)-len(general)):]
	return bytes.EqualFold(suffix, []byte(general)) ||
		bytes.EqualFold(name, []byte("surrogate-control")) ||
		bytes.EqualFold(name, []byte("edge-control")) ||
		bytes.EqualFold(name, []byte("x-accel-expires"))
}
