package routetable

import (
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// Address is a parsed endpoint URL.
type Address struct {
	URL      string // as written, without a trailing slash
	SRV      bool   // Host is a name with SRV records, which have hosts and ports
	Set      bool   // Host is the name of an endpoint set, which has hosts and ports
	TLS      bool   // the scheme is https
	HostPort string // host:port to connect to, with brackets around IPv6 addresses
	Host     string // without port and brackets
	Port     int
	BasePath string // prepended to the path of each request; empty, or without a trailing slash
	Region   string // empty = local in every region
	Weight   int    // 0 = drained
	Priority int    // endpoints with a higher number are used only if all with a lower one are unavailable

	KeepSessions bool // sticky clients stay although Weight is 0
}

// IsDrained reports whether the endpoint gets no requests at all, not even those of sticky clients.
func (a Address) IsDrained() bool { return a.Weight == 0 && !a.KeepSessions }

// A prefix before the scheme says that the host is a name under which endpoints are found.
const (
	srvPrefix = "dnssrv+" // by its SRV records, as in --join
	setPrefix = "set+"    // in the endpoint set with this name
)

// namesSeveral reports whether the URL of an endpoint may stand for several ones.
func namesSeveral(url string) bool {
	return strings.HasPrefix(url, srvPrefix) || strings.HasPrefix(url, setPrefix)
}

var errAddress = errors.New("expected a URL such as http://10.0.1.10:8080 or https://shop.internal/base, dnssrv+http://NAME for a name with SRV records, or set+http://NAME for an endpoint set")

// parseAddress parses the URL of an endpoint: http or https, a host, an optional port and
// an optional base path.
func parseAddress(text string) (Address, error) {
	plain, srv := strings.CutPrefix(text, srvPrefix)
	plain, set := strings.CutPrefix(plain, setPrefix)
	u, err := url.Parse(plain)
	if err != nil || srv && set || (srv || set) && u.Port() != "" {
		return Address{}, errAddress
	}
	port := schemePort(u.Scheme)
	if p := u.Port(); p != "" {
		if port, err = strconv.Atoi(p); err != nil || port < 1 || port > 65535 {
			return Address{}, errAddress
		}
	}
	host := u.Hostname()
	ok := (u.Scheme == "http" || u.Scheme == "https") && canonical.IsHost(host) && u.User == nil &&
		u.RawQuery == "" && !u.ForceQuery && u.Fragment == "" && !strings.HasSuffix(u.Host, ":") &&
		!strings.Contains(u.Path, "//")
	if !ok {
		return Address{}, errAddress
	}
	return Address{
		URL:      strings.TrimRight(text, "/"),
		SRV:      srv,
		Set:      set,
		TLS:      u.Scheme == "https",
		HostPort: joinHostPort(host, port),
		Host:     host,
		Port:     port,
		BasePath: strings.TrimRight(u.EscapedPath(), "/"),
	}, nil
}

// At returns the endpoint at one of the places that the name in a stands for.
func (a Address) At(host string, port int) Address {
	scheme := "http://"
	if a.TLS {
		scheme = "https://"
	}
	a.SRV, a.Set, a.Host, a.Port, a.HostPort = false, false, host, port, joinHostPort(host, port)
	a.URL = scheme + a.HostPort + a.BasePath
	return a
}

func joinHostPort(host string, port int) string {
	return net.JoinHostPort(host, strconv.Itoa(port))
}
