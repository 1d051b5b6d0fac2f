// Package proxyproto reads and writes the headers of the PROXY protocol, versions 1 and 2, in which a TCP load
// balancer sends the client's address: https://www.haproxy.org/download/2.8/doc/proxy-protocol.txt
package proxyproto

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net/netip"
	"strconv"
	"strings"
)

const (
	shortestHeader = 15  // "PROXY UNKNOWN\r\n"
	longestLine    = 107 // the longest header of version 1, including CRLF
	// longestBlock limits what follows the first 16 bytes of a version 2 header: the addresses, and the extensions of
	// load balancers.
	longestBlock = 4 << 10
	signature    = "\r\n\r\n\x00\r\nQUIT\n"
)

// ErrHeader means that there is no valid PROXY protocol header.
var ErrHeader = errors.New("no header of the PROXY protocol")

// Client is what a load balancer reports about a client. Addr is invalid if the header has no
// address.
type Client struct {
	Addr netip.Addr
	TLS  bool       // the client uses TLS to the load balancer
	To   netip.Addr // the address that the client has connected to; invalid like Addr

	Port, ToPort uint16 // the ports of Addr and To; zero if unknown
}

// ReadClient reads a header of either version from r, and not one byte more.
func ReadClient(r io.Reader) (Client, error) {
	head := make([]byte, shortestHeader, longestLine)
	if _, err := io.ReadFull(r, head); err != nil {
		return Client{}, err
	}
	switch {
	case bytes.HasPrefix(head, []byte(signature)):
		return readBlock(r, head)
	case bytes.HasPrefix(head, []byte("PROXY ")):
		return readLine(r, head)
	}
	return Client{}, ErrHeader
}

// readLine reads the rest of a header of version 1 byte by byte, since only its end shows its
// length.
func readLine(r io.Reader, line []byte) (Client, error) {
	for !bytes.HasSuffix(line, []byte("\r\n")) {
		if len(line) == longestLine {
			return Client{}, ErrHeader
		}
		line = line[:len(line)+1]
		if _, err := io.ReadFull(r, line[len(line)-1:]); err != nil {
			return Client{}, err
		}
	}
	words := strings.Split(strings.TrimSuffix(string(line), "\r\n"), " ")
	if words[1] == "UNKNOWN" {
		return Client{}, nil
	}
	if len(words) != 6 || (words[1] != "TCP4" && words[1] != "TCP6") {
		return Client{}, ErrHeader
	}
	from, err := netip.ParseAddr(words[2])
	if err != nil || from.Is4() != (words[1] == "TCP4") || from.Zone() != "" {
		return Client{}, ErrHeader
	}
	to, _ := netip.ParseAddr(words[3]) // not every load balancer knows it
	port, _ := strconv.ParseUint(words[4], 10, 16)
	toPort, _ := strconv.ParseUint(words[5], 10, 16)
	return Client{Addr: from.Unmap(), To: to.Unmap(), Port: uint16(port), ToPort: uint16(toPort)}, nil
}

// readBlock reads the rest of a header of version 2.
func readBlock(r io.Reader, head []byte) (Client, error) {
	head = head[:16]
	if _, err := io.ReadFull(r, head[shortestHeader:]); err != nil {
		return Client{}, err
	}
	command := head[12]
	family := head[13]
	length := binary.BigEndian.Uint16(head[14:])
	if command>>4 != 2 || length > longestBlock {
		return Client{}, ErrHeader
	}
	block := make([]byte, length)
	if _, err := io.ReadFull(r, block); err != nil {
		return Client{}, err
	}
	switch {
	case command == 0x20: // a connection of the load balancer itself, such as a health check
		return Client{}, nil
	case command != 0x21:
		return Client{}, ErrHeader
	case family == 0x11 && length >= 12:
		return clientIn(block, 4), nil
	case family == 0x21 && length >= 36:
		return clientIn(block, 16), nil
	case family == 0x11, family == 0x21:
		return Client{}, ErrHeader
	}
	return Client{}, nil // HTTP clients have no other address family
}

// clientIn parses a block that begins with two addresses of size bytes and their ports.
func clientIn(block []byte, size int) Client {
	from, _ := netip.AddrFromSlice(block[:size])
	to, _ := netip.AddrFromSlice(block[size : 2*size])
	rest := block[2*size:]
	return Client{
		Addr:   from.Unmap(),
		To:     to.Unmap(),
		Port:   binary.BigEndian.Uint16(rest),
		ToPort: binary.BigEndian.Uint16(rest[2:]),
		TLS:    hasTLS(rest[4:]),
	}
}

// hasTLS reports whether the extensions after the addresses say that the client uses TLS.
func hasTLS(extensions []byte) bool {
	const ofTLS, overTLS = 0x20, 1
	for len(extensions) >= 3 {
		kind := extensions[0]
		length := int(binary.BigEndian.Uint16(extensions[1:]))
		extensions = extensions[3:]
		if length > len(extensions) {
			return false
		}
		if kind == ofTLS {
			return length > 0 && extensions[0]&overTLS != 0
		}
		extensions = extensions[length:]
	}
	return false
}
