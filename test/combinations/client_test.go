package combinations

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/h3client"
	"github.com/meshgw/meshgw/test/poll"
)

// The addresses from which clients connect.
const (
	userAddress     = "127.0.0.1"
	strangerAddress = "127.0.0.2"
	visitorAddress  = "127.0.0.4" // the only address to which maintenance mode applies
	proxyAddress    = "127.0.0.3" // a trusted proxy
)

// origin is the web page from which all requests come.
const origin = "https://app.test"

// way is how a request reaches a node. Requests that take the same way share connections.
type way struct {
	node        *node
	from        string
	tls, http2  bool
	http3       bool   // it requires tls
	certificate string // the user whose certificate the client presents
}

// request is a request before it is sent.
type request struct {
	way
	user         string
	method, path string // the path is sent exactly as it is written
	query        string // the credentials in the query, which every path gets
	header       http.Header
	cookies      map[string]string
	body         string
	length       int64 // -1 sends the body in chunks
	elsewhere    bool  // the request is not meant for the route under test
}

func (r *request) with(name, value string) *request {
	r.header.Set(name, value)
	return r
}

// overTLS makes r use TLS, over which the cookies of a login have other names.
func (r *request) overTLS() *request {
	r.tls = true
	for name, value := range maps.Clone(r.cookies) {
		if strings.HasPrefix(name, "meshgw-login-") {
			delete(r.cookies, name)
			r.cookies["__Host-"+name] = value
		}
	}
	return r
}

func (r *request) overHTTP3() *request {
	r.http3 = true
	return r.overTLS()
}

// at changes the path to one that the route under test does not serve.
func (r *request) at(path string) *request {
	r.path = path
	r.elsewhere = true
	return r
}

func (r *request) post(body string, chunked bool) *request {
	r.method = http.MethodPost
	r.body = body
	r.length = int64(len(body))
	if chunked {
		r.length = -1
	}
	return r
}

// tooLarge announces a body that every route rejects, whatever its action is. The body is never sent.
func (r *request) tooLarge() *request {
	r.post("", false)
	r.length = 1 << 30
	return r
}

// preflight turns r into the request by which a browser asks whether it may send r.
func (r *request) preflight() *request {
	r.method = http.MethodOptions
	r.header.Del("authorization")
	clear(r.cookies)
	return r.with("access-control-request-method", http.MethodGet)
}

// exchange is a request with its response.
type exchange struct {
	*request
	ID              string
	Status          int
	Header, Trailer http.Header
	Body            string // decoded
	Err             error  // why the response is missing or incomplete
}

// has reports whether a value of a response header contains text.
func (x *exchange) has(name, text string) bool {
	return slices.ContainsFunc(x.Header.Values(name), func(value string) bool { return strings.Contains(strings.ToLower(value), strings.ToLower(text)) })
}

// setCookies returns the cookies that the response sets.
func (x *exchange) setCookies() map[string]string {
	all := map[string]string{}
	for _, c := range (&http.Response{Header: x.Header}).Cookies() {
		if c.Value != "" {
			all[c.Name] = c.Value
		}
	}
	return all
}

func (x *exchange) String() string {
	return fmt.Sprintf("%s %s at %s from %s (TLS: %t, HTTP/2: %t, HTTP/3: %t)\n  request:  %.600s\n  response: %d %.900s\n  body:     %.120q (error: %v)",
		x.method, x.path, x.node.Name, x.from, x.tls, x.http2, x.http3, fmt.Sprint(x.header), x.Status, fmt.Sprint(x.Header), x.Body, x.Err)
}

// client sends requests with Go's HTTP client.
type client struct {
	t            *testing.T
	certificates map[string]tls.Certificate

	mu         sync.Mutex
	transports map[way]http.RoundTripper
}

func (c *client) transport(w way) http.RoundTripper {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.transports[w]; t != nil {
		return t
	}
	t := &http.Transport{
		DialContext:        (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(w.from)}}).DialContext,
		TLSClientConfig:    &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // the test has started the server
		DisableCompression: true, MaxIdleConnsPerHost: workers, Protocols: new(http.Protocols),
	}
	t.Protocols.SetHTTP1(!w.http2)
	t.Protocols.SetHTTP2(w.http2)
	t.Protocols.SetUnencryptedHTTP2(w.http2)
	if w.certificate != "" {
		t.TLSClientConfig.Certificates = []tls.Certificate{c.certificates[w.certificate]}
	}
	c.transports[w] = t
	if w.http3 {
		c.transports[w] = h3client.New(c.t, t.TLSClientConfig, w.from)
	}
	return c.transports[w]
}

func (c *client) send(ctx context.Context, host string, r *request) *exchange {
	ctx, cancel := context.WithTimeout(ctx, poll.Patience)
	defer cancel()
	x := &exchange{request: r}
	out := r.toHTTP(host).WithContext(ctx)
	if r.length > int64(len(r.body)) {
		withheld, sender := io.Pipe()
		context.AfterFunc(ctx, func() { _ = sender.Close() })
		out.Body = withheld
	}
	response, err := c.transport(r.way).RoundTrip(out)
	if err != nil {
		x.Err = err
		return x
	}
	defer func() { _ = response.Body.Close() }()
	x.ID = response.Header.Get("x-request-id")
	x.Status = response.StatusCode
	x.Header = response.Header
	x.Body, x.Err = readBody(response)
	x.Trailer = response.Trailer
	return x
}

func (r *request) toHTTP(host string) *http.Request {
	path, query, _ := strings.Cut(r.path, "?")
	if r.query != "" {
		query = strings.TrimPrefix(query+"&"+r.query, "&")
	}
	to := &url.URL{Scheme: "http", Host: r.node.Listen.HTTP, Opaque: path, RawQuery: query}
	if strings.HasPrefix(path, "//") { // Go would send such an opaque path as a URL with a host
		to.Opaque = ""
		to.Path, _ = url.PathUnescape(path)
		to.RawPath = path
	}
	if r.tls {
		to.Scheme = "https"
		to.Host = r.node.Listen.HTTPS
	}
	out := &http.Request{Method: r.method, URL: to, Host: host, Header: r.header, ContentLength: r.length}
	for _, name := range slices.Sorted(maps.Keys(r.cookies)) {
		out.AddCookie(&http.Cookie{Name: name, Value: r.cookies[name]}) //nolint:gosec // a cookie in a request has no attributes
	}
	if r.length != 0 {
		out.Body = io.NopCloser(strings.NewReader(r.body))
	}
	return out
}

func readBody(response *http.Response) (string, error) {
	body, err := io.ReadAll(response.Body)
	if err != nil || len(body) == 0 || response.Header.Get("content-encoding") != "gzip" {
		return string(body), err
	}
	z, err := gzip.NewReader(strings.NewReader(string(body)))
	if err != nil {
		return "", err
	}
	body, err = io.ReadAll(z)
	return string(body), err
}
