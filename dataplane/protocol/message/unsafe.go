package message

import "unsafe"

// UnsafeBytes returns the bytes of s, which must not be written to.
func UnsafeBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
