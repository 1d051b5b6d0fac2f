package proxyproto

import (
	"encoding/binary"
	"fmt"
	"net/netip"
)

// AppendHeader appends a header of version 1 or 2 for a client that has connected from one address to another. If an
// address is invalid, the header describes a connection of the proxy itself, such as a health check.
func AppendHeader(b []byte, version int, from, to netip.AddrPort) []byte {
	source := from.Addr().Unmap().WithZone("")
	destination := to.Addr().Unmap().WithZone("")
	switch {
	case (!from.IsValid() || !to.IsValid()) && version == 1:
		return append(b, "PROXY UNKNOWN\r\n"...)
	case !from.IsValid() || !to.IsValid():
		return append(b, signature+"\x20\x00\x00\x00"...)
	}
	word := "TCP4"
	family := byte(0x11)
	if !source.Is4() || !destination.Is4() {
		word = "TCP6"
		family = 0x21
		source = netip.AddrFrom16(source.As16())
		destination = netip.AddrFrom16(destination.As16())
	}
	if version == 1 {
		return fmt.Appendf(b, "PROXY %s %s %s %d %d\r\n", word, source, destination, from.Port(), to.Port())
	}
	b = append(append(b, signature...), 0x21, family, 0, byte(2*source.BitLen()/8+4))
	b = append(append(b, source.AsSlice()...), destination.AsSlice()...)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, from.Port()), to.Port())
}
