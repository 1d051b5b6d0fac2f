package discovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// serverTimeout is how long a server has to respond, except in the last attempt. A dead first server then delays a
// lookup only briefly.
const serverTimeout = 2 * time.Second

// nameServers says where and how names are looked up.
type nameServers struct {
	dns.ClientConfig
	tcpOnly bool // the option use-vc
	send    sendFunc
}

// systemServers reads the system's settings. Like the C library, it uses its defaults if the file cannot be read.
func systemServers() nameServers {
	text, _ := os.ReadFile("/etc/resolv.conf")
	hostname, _ := os.Hostname()
	return parseResolvConf(text, hostname)
}

// parseResolvConf reads the format resolv.conf(5). It adds the defaults and options that package dns lacks.
func parseResolvConf(text []byte, hostname string) nameServers {
	config, _ := dns.ClientConfigFromReader(bytes.NewReader(text)) // reading from memory cannot fail
	s := nameServers{ClientConfig: *config, send: sendQuery}
	s.Servers = slices.DeleteFunc(s.Servers, func(server string) bool {
		_, err := netip.ParseAddr(server)
		return err != nil
	})
	if len(s.Servers) == 0 {
		s.Servers = []string{"127.0.0.1", "::1"}
	}
	if _, domain, ok := strings.Cut(hostname, "."); ok && len(s.Search) == 0 {
		s.Search = []string{domain}
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] != "options" {
			continue
		}
		s.tcpOnly = s.tcpOnly || slices.Contains(words, "use-vc")
		if slices.Contains(words, "rotate") {
			s.Servers = rotated(s.Servers, rand.IntN(len(s.Servers)))
		}
	}
	return s
}

// rotated returns a copy of list that begins at the index first.
func rotated[T any](list []T, first int) []T { return slices.Concat(list[first:], list[:first]) }

// fullNames returns the names to try for a name, in order. It leaves out invalid names, such as the result of the line
// "search ." that systemd-resolved writes.
func (s nameServers) fullNames(name string) []string {
	return slices.DeleteFunc(s.NameList(name), func(fullName string) bool {
		_, isValid := dns.IsDomainName(fullName)
		return !isValid
	})
}

// query asks the servers in turn until one gives a definite answer.
func (s nameServers) query(ctx context.Context, fullName string, recordType uint16) (*dns.Msg, error) {
	err := errors.New("no name server is configured")
	for left := max(s.Attempts, 1); left > 0; left-- {
		timeout := cmp.Or(time.Duration(s.Timeout)*time.Second, serverTimeout)
		if left > 1 {
			timeout = min(timeout, serverTimeout)
		}
		for _, server := range s.Servers {
			address := net.JoinHostPort(server, s.Port)
			question := new(dns.Msg).SetQuestion(fullName, recordType).SetEdns0(packetSize, false)
			response, failure := s.exchange(ctx, address, question, timeout)
			if failure == nil {
				return response, nil
			}
			err = fmt.Errorf("%s %s at %s: %w", dns.Type(recordType), fullName, address, failure)
			if ctx.Err() != nil {
				return nil, err
			}
		}
	}
	return nil, err
}
