package hostaddr

import (
	"cmp"
	"encoding/hex"
	"io/fs"
	"math"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Interfaces returns the interfaces of this machine that are up.
func Interfaces() ([]Interface, error) {
	system := os.DirFS("/")
	all, err := upInterfaces()
	if err != nil {
		return nil, err
	}
	default4, default6 := defaultRoutes(system)
	unwanted := addrFlags(system)
	for i := range all {
		n := &all[i]
		n.Default4 = n.Name == default4
		n.Default6 = n.Name == default6
		n.Bridge = isContainerBridge(system, n.Name)
		slices.SortStableFunc(n.Addrs, func(a, b netip.Addr) int { return cmp.Compare(unwanted[a], unwanted[b]) })
		n.Addrs = slices.DeleteFunc(n.Addrs, func(ip netip.Addr) bool { return unwanted[ip] == unusable })
	}
	return all, nil
}

// isContainerBridge reports whether an interface is a bridge without a network card. A
// bridge with a card connects a host of virtual machines to its network.
func isContainerBridge(system fs.FS, name string) bool {
	at := "sys/class/net/" + name
	if _, err := fs.Stat(system, at+"/bridge"); err != nil {
		return false
	}
	ports, _ := fs.ReadDir(system, at+"/brif")
	return !slices.ContainsFunc(ports, func(port fs.DirEntry) bool {
		_, err := fs.Stat(system, "sys/class/net/"+port.Name()+"/device")
		return err == nil
	})
}

// defaultRoutes returns the interfaces of the default routes for IPv4 and IPv6; "" if
// there is none.
func defaultRoutes(system fs.FS) (four, six string) {
	best4 := uint64(math.MaxUint64)
	best6 := uint64(math.MaxUint64)
	eachLine(system, "proc/net/route", func(f []string) {
		// Iface Destination Gateway Flags RefCnt Use Metric Mask ...
		if len(f) < 8 || f[1] != "00000000" || f[7] != "00000000" {
			return
		}
		if metric, err := strconv.ParseUint(f[6], 10, 32); err == nil && metric < best4 {
			four = f[0]
			best4 = metric
		}
	})
	eachLine(system, "proc/net/ipv6_route", func(f []string) {
		// destination, length, source, length, next hop, metric, references, use, flags, interface
		isDefault := len(f) >= 10 && f[0] == strings.Repeat("0", 32) && f[1] == "00"
		if !isDefault || f[9] == "lo" { // a default route on lo means that there is none
			return
		}
		if metric, err := strconv.ParseUint(f[5], 16, 32); err == nil && metric < best6 {
			six = f[9]
			best6 = metric
		}
	})
	return four, six
}

// Reasons not to advertise an IPv6 address, the weakest first, from the flags that the
// kernel shows.
const (
	temporary = 1 + iota // replaced every day, for privacy
	deprecated
	unusable // a duplicate, or not checked for duplicates yet
)

// addrFlags returns the IPv6 addresses that should not be advertised, with the reason.
func addrFlags(system fs.FS) map[netip.Addr]int {
	all := map[netip.Addr]int{}
	eachLine(system, "proc/net/if_inet6", func(f []string) {
		// address, interface's number, length, scope, flags, interface
		if len(f) < 6 || len(f[0]) != 32 {
			return
		}
		raw, err := hex.DecodeString(f[0])
		flags, err2 := strconv.ParseUint(f[4], 16, 32)
		if err != nil || err2 != nil {
			return
		}
		switch ip := netip.AddrFrom16([16]byte(raw)); {
		case flags&(0x08|0x40) != 0: // IFA_F_DADFAILED, IFA_F_TENTATIVE
			all[ip] = unusable
		case flags&0x20 != 0: // IFA_F_DEPRECATED
			all[ip] = deprecated
		case flags&0x01 != 0: // IFA_F_TEMPORARY
			all[ip] = temporary
		}
	})
	return all
}

func eachLine(system fs.FS, name string, line func(fields []string)) {
	text, err := fs.ReadFile(system, name)
	if err != nil {
		return // the file is missing, for example on a kernel without IPv6
	}
	for one := range strings.Lines(string(text)) {
		line(strings.Fields(one))
	}
}
