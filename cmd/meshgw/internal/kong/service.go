package kong

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// endpoint is the converted Kong service. It becomes one or two upstreams: with or without
// the path of the service in the endpoint URLs.
type endpoint struct {
	upstream routetable.Upstream // URLs without a path
	path     string              // the path of the service
	host     string              // the Host header for the endpoints; if empty, they get the client's header
	made     map[string]string   // upstreams that were created, by path
}

// locateResult is an endpoint, or the reason why there is none.
type locateResult struct {
	*endpoint
	why string
}

// endpoint converts a service on first use. It returns a reason if the service cannot be
// converted.
func (i *importer) endpoint(s *service) (*endpoint, string) {
	found, there := i.endpoints[s]
	if !there {
		found.endpoint, found.why = i.locate(s)
		i.endpoints[s] = found
	}
	return found.endpoint, found.why
}

func (i *importer) locate(s *service) (*endpoint, string) {
	title := s.title()
	if why := i.describeUnknown("service/"+title, s.Rest, serviceAdvice()); len(why) > 0 {
		return nil, "service " + title + ": " + strings.Join(why, ", ")
	}
	if why := s.readURL(); why != "" {
		return nil, "service " + title + ": " + why
	}
	scheme, protocol := s.scheme()
	if scheme == "" {
		return nil, "service " + title + " uses " + s.Protocol + ", but meshgw forwards only HTTP"
	}
	name := i.names.upstreams.Take(title)
	object := "upstream/" + name
	u := routetable.Upstream{
		Name:     name,
		Protocol: protocol,
		Timeouts: i.timeouts(object, s),
		Retries:  i.retries(object, s),
	}
	if disabled(s.TLSVerify) && scheme == "https" {
		u.TLS = &routetable.UpstreamTLS{InsecureSkipVerify: true}
		i.note(
			object,
			"tls_verify: false became tls.insecure_skip_verify, which accepts every certificate; to verify with your own CA, use tls: {ca: FILE} instead",
		)
	}
	e := &endpoint{path: s.Path, host: hostOf(s.Host, s.Port, scheme), made: map[string]string{}}
	if from := i.balancers[s.Host]; from != nil {
		e.host = i.balance(&u, from, scheme)
	} else {
		u.Endpoints = []routetable.Endpoint{{URL: scheme + "://" + net.JoinHostPort(s.Host, strconv.Itoa(s.Port))}}
	}
	e.upstream = u
	for _, path := range []string{"", e.path} {
		converted := e.under(path)
		if mistakes := routetable.ValidateObject(&converted).Err(); mistakes != nil {
			return nil, "service " + title + ": " + mistakes.Error()
		}
	}
	return e, ""
}

// under returns the upstream with path appended to its URLs.
func (e *endpoint) under(path string) routetable.Upstream {
	u := e.upstream
	u.Endpoints = slices.Clone(u.Endpoints)
	for n := range u.Endpoints {
		u.Endpoints[n].URL += strings.TrimRight(path, "/")
	}
	return u
}

// upstream returns the name of the upstream with path in its URLs. It creates the upstream
// on first use.
func (i *importer) upstream(e *endpoint, path string) string {
	path = strings.TrimRight(path, "/")
	if name := e.made[path]; name != "" {
		return name
	}
	u := e.under(path)
	if len(e.made) > 0 {
		suffix := strings.Trim(strings.ReplaceAll(path, "/", "-"), "-")
		u.Name = i.names.upstreams.Take(u.Name + "-" + cmp.Or(suffix, "root"))
	}
	e.made[path] = u.Name
	i.spec.Upstreams = append(i.spec.Upstreams, u)
	return u.Name
}

// readURL splits the URL of a service and sets default values.
func (s *service) readURL() (why string) {
	if s.URL != "" {
		u, err := url.Parse(s.URL)
		if err != nil || u.Hostname() == "" {
			return "expected a url such as http://shop:8080, got " + s.URL
		}
		s.Protocol = u.Scheme
		s.Host = u.Hostname()
		s.Path = u.EscapedPath()
		s.Port, _ = strconv.Atoi(u.Port())
		if s.Port == 0 && (u.Scheme == "https" || u.Scheme == "grpcs") {
			s.Port = 443
		}
	}
	s.Protocol = cmp.Or(s.Protocol, "http")
	s.Port = cmp.Or(s.Port, 80)
	s.Host = strings.Trim(s.Host, "[]")
	if s.Host == "" {
		return "it has no host"
	}
	if !canonical.IsHost(s.Host) {
		return "expected a host without scheme, port and path, got " + s.Host
	}
	if s.Path != "" && !isPath(s.Path) {
		return "its path is not valid in meshgw"
	}
	return ""
}

// scheme returns the scheme of the endpoint URLs and the protocol of the upstream.
func (s *service) scheme() (scheme, protocol string) {
	switch s.Protocol {
	case "http", "ws":
		return "http", ""
	case "https", "wss":
		return "https", ""
	case "grpc":
		return "http", "h2c"
	case "grpcs":
		return "https", "h2"
	}
	return "", ""
}

// hostOf returns the Host header that Kong sends. It has no port if it is the default of
// the scheme.
func hostOf(host string, port int, scheme string) string {
	isDefaultPort := (scheme == "http" && port == 80) || (scheme == "https" && port == 443)
	if isDefaultPort {
		if strings.Contains(host, ":") {
			return "[" + host + "]"
		}
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

const (
	kongTimeout    = 60_000 // ms; Kong's default for connect, read and write
	maxTimeout     = 24 * time.Hour
	defaultIdle    = 5 * time.Minute // default idle timeout in meshgw
	defaultRetries = 5
	maxAttempts    = 10
)

// timeouts converts the timeouts. Kong has none for all attempts together. The connect
// timeout is only converted if it is not Kong's default.
func (i *importer) timeouts(object string, s *service) *routetable.Timeouts {
	read := time.Duration(cmp.Or(s.ReadTimeout, kongTimeout)) * time.Millisecond
	if read > maxTimeout {
		i.note(object, "read_timeout is reduced to %v", maxTimeout)
		read = maxTimeout
	}
	t := &routetable.Timeouts{Response: new(routetable.Duration(read)), Request: new(routetable.Duration(0))}
	if read > defaultIdle {
		t.Idle = new(routetable.Duration(read))
	}
	if s.ConnectTimeout > 0 && s.ConnectTimeout != kongTimeout {
		t.Connect = new(routetable.Duration(min(read, time.Duration(s.ConnectTimeout)*time.Millisecond)))
	}
	return t
}

// retries converts the retries. Kong retries after connection errors, but not after
// responses.
func (i *importer) retries(object string, s *service) *routetable.Retries {
	n := defaultRetries
	if s.Retries != nil {
		n = *s.Retries
	}
	if n+1 > maxAttempts {
		i.note(object, "retries are reduced to %d", maxAttempts-1)
	}
	return &routetable.Retries{
		Attempts: min(max(n, 0)+1, maxAttempts),
		On:       []string{"connect_failure", "reset", "stalled"},
	}
}
