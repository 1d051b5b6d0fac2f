package check

import (
	"net/url"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// IsWebURL reports whether text is an http or https URL without credentials, which everybody who
// may read the table would see.
func IsWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil &&
		(u.Scheme == "http" || u.Scheme == "https") &&
		canonical.IsHost(u.Hostname()) &&
		u.Fragment == "" &&
		u.User == nil
}

// IsOrigin reports whether o is an origin in the form that browsers send: scheme, host
// and optional port. The schemes of apps and browser extensions may have hosts that are not
// valid names.
func IsOrigin(o string) bool {
	o = strings.Replace(o, "://*.", "://", 1)
	u, err := url.Parse(o)
	_, host, _ := strings.Cut(o, "://")
	if err != nil || u.Scheme == "" || u.Host != host {
		return false
	}
	if u.Scheme == "http" || u.Scheme == "https" {
		return canonical.IsHost(u.Hostname())
	}
	return u.User == nil &&
		!strings.ContainsAny(u.Host, "* ,") &&
		(u.Host != "" || u.Scheme == "file")
}

func isHostPort(host string) bool {
	u, err := url.Parse("http://" + host)
	return err == nil &&
		u.Host == host &&
		canonical.IsHost(u.Hostname()) &&
		!strings.HasSuffix(host, ":")
}
