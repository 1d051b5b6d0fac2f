package machine

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
)

// ListeningOn returns the addresses at which any process listens on a TCP port. It returns nil if the system does
// not list its sockets in /proc.
func ListeningOn(port int) (all []netip.Addr) {
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if table, err := os.Open(path); err == nil {
			all = append(all, listeningIn(table, port)...)
			_ = table.Close()
		}
	}
	return all
}

// listeningIn reads a table of sockets. Linux lists the listening sockets first, so the connections, which can be
// very many, are not read.
func listeningIn(table io.Reader, port int) (all []netip.Addr) {
	const listening = "0A"
	lines := bufio.NewScanner(table)
	suffix := fmt.Sprintf(":%04X", port)
	for lines.Scan(); lines.Scan(); { // the first line has the headings
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 || fields[3] != listening {
			break
		}
		if host, ok := strings.CutSuffix(fields[1], suffix); ok {
			if ip, ok := parseKernelAddr(host); ok {
				all = append(all, ip)
			}
		}
	}
	return all
}

// parseKernelAddr parses an address that is printed as 32-bit words in the byte order of the machine.
func parseKernelAddr(text string) (netip.Addr, bool) {
	b, err := hex.DecodeString(text)
	for i := 0; i+4 <= len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	ip, ok := netip.AddrFromSlice(b)
	return ip.Unmap(), ok && err == nil
}
