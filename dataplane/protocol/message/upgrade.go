package message

import "bytes"

// RequestedUpgrade returns the protocols that a client asks to switch to (RFC 9110, section 7.8), as
// a comma-separated list; nil if it asks for none. HTTP and TLS are left out: their requests would
// bypass all checks of a gateway. The result may be part of fields.
func RequestedUpgrade(fields []Field) []byte {
	if !hasConnectionOption(fields, "upgrade") {
		return nil
	}
	asked, count := Find(fields, Upgrade)
	if IsToken(asked) && count == 1 && !isHTTPOrTLS(asked) { // the usual case
		return asked
	}
	var list []byte
	for i := range fields {
		if fields[i].ID != Upgrade {
			continue
		}
		for protocol := range ListMembers(fields[i].Value) {
			if !isProtocol(protocol) || isHTTPOrTLS(protocol) {
				continue
			}
			if len(list) > 0 {
				list = append(list, ", "...)
			}
			list = append(list, protocol...)
		}
	}
	return list
}

// IsUpgradeTo reports whether fields, those of a response 101, name only protocols that are in asked, a
// result of RequestedUpgrade.
func IsUpgradeTo(fields []Field, asked []byte) bool {
	value, count := Find(fields, Upgrade)
	agreed := 0
	for protocol := range ListMembers(value) {
		if !containsMember(asked, protocol) {
			return false
		}
		agreed++
	}
	return count == 1 && agreed > 0
}

func hasConnectionOption(fields []Field, name string) bool {
	for i := range fields {
		if fields[i].ID == Connection && containsMember(fields[i].Value, []byte(name)) {
			return true
		}
	}
	return false
}

func containsMember(list, member []byte) bool {
	for m := range ListMembers(list) {
		if bytes.EqualFold(m, member) {
			return true
		}
	}
	return false
}

// isProtocol reports whether b is a protocol name, with or without a version: foo, foo/1.
func isProtocol(b []byte) bool {
	name, version := CutByte(b, '/')
	return IsToken(name) && (len(name) == len(b) || IsToken(version))
}

// isHTTPOrTLS reports whether protocol is a version of HTTP or TLS. Drafts of HTTP/2 had names such as
// h2c-14.
func isHTTPOrTLS(protocol []byte) bool {
	name, _ := CutByte(protocol, '/')
	return HasPrefixFold(name, "http") || HasPrefixFold(name, "h2") || HasPrefixFold(name, "tls")
}
