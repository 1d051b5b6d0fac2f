package login

import (
	"context"
	"crypto/rand"
	"net/url"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

const (
	maxPathInCookie = 2000          // bytes; a longer path would not fit into the attempt's cookie
	maxPathInState  = 200           // bytes; providers and their proxies limit the size of the state
	keepLinkFor     = 8 * time.Hour // a login page may stay open for a working day
	fetchLinkWithin = 2 * time.Second
)

// linkService takes destination.Link. It returns the sealed path, or nothing if the node no longer has the path.
const linkService = "login-link"

// destination is where a browser returns after its login. A long path stays in the memory of the node that has begun
// the login. In cookies, the paths of a few tabs would make the browser's requests too large for the whole site.
type destination struct {
	Route  string `json:"route"`
	Return string `json:"return"`         // the path and query, or as much of them as fits
	Node   string `json:"node,omitempty"` // the node that has the whole path, if Return is shortened
	Link   string `json:"link,omitempty"` // the key of that path
}

// destinations returns the destination for a path in two sizes, for the attempt's cookie and for the state.
func (m *method) destinations(x *exchange.Exchange, path string) (inCookie, inState destination) {
	var link string
	if len(path) > maxPathInState {
		link = rand.Text()
		m.links.Put([]byte(link), path, len(path), m.node.Now().Add(keepLinkFor))
	}
	within := func(limit int) destination {
		if len(path) <= limit {
			return destination{Route: m.rule.Name, Return: path}
		}
		short, _, _ := strings.Cut(path, "?")
		if len(short) > limit {
			short = rootPath(x)
		}
		return destination{Route: m.rule.Name, Return: short, Node: m.node.Node, Link: link}
	}
	return within(maxPathInCookie), within(maxPathInState)
}

// pathOf returns the whole path of a destination, or the shortened path if the whole path is lost.
func (f *logins) pathOf(to destination) string {
	if to.Link == "" {
		return to.Return
	}
	if path, ok := f.links.Get([]byte(to.Link), f.node.Now()); ok {
		return path
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchLinkWithin)
	defer cancel()
	var path string
	answer, err := f.node.Mesh.Call(ctx, to.Node, linkService, []byte(to.Link))
	if err != nil || f.open(string(answer), &path, "link", to.Link) != nil {
		return to.Return
	}
	return path
}

func (f *logins) serveLink(link []byte) ([]byte, error) {
	path, ok := f.links.Get(link, f.node.Now())
	if !ok {
		return nil, nil
	}
	return []byte(f.seal(path, "link", string(link))), nil
}

// rootPath returns the root of the site as the browser knows it.
func rootPath(x *exchange.Exchange) string { return onSameHost(string(x.Proxied.Prefix) + "/") }

// requestedPath returns the request's path and query as the browser knows them.
func requestedPath(x *exchange.Exchange) string {
	path := onSameHost(string(x.Proxied.Prefix) + string(x.UpstreamPath))
	if x.HasQuery {
		return path + "?" + string(x.Query)
	}
	return path
}

// onSameHost returns a path in a form that browsers resolve on the same host. They would read a host name after two
// slashes, and they treat a backslash as a slash.
func onSameHost(path string) string {
	return "/" + strings.ReplaceAll(strings.TrimLeft(path, "/"), `\`, "%5C")
}

// localPath returns the path, query and fragment of an address that a client has supplied. ok is false unless the
// address is an absolute path, or a URL with the host of the request.
func localPath(x *exchange.Exchange, address string) (path string, ok bool) {
	// Parse rejects control characters, some of which browsers would skip.
	u, err := url.Parse(address)
	if err != nil {
		return "", false
	}
	isPath := u.Scheme == "" && u.Host == "" && strings.HasPrefix(address, "/")
	isOwnURL := (u.Scheme == "https" || u.Scheme == "http") &&
		strings.EqualFold(u.Host, string(x.PublicAuthority(x.Authority)))
	if !isPath && !isOwnURL {
		return "", false
	}
	path = onSameHost(u.EscapedPath())
	if u.RawQuery != "" {
		path += "?" + strings.ReplaceAll(u.RawQuery, " ", "%20")
	}
	if u.Fragment != "" {
		path += "#" + u.EscapedFragment()
	}
	if routed := string(routedPath(x, path)); routed == logoutPath || routed == callbackPath || routed == loginPath {
		return rootPath(x), true // these paths would undo the login, or repeat it
	}
	return path, true
}

// routedPath returns the part of a browser's path that routes see.
func routedPath(x *exchange.Exchange, path string) []byte {
	if end := strings.IndexAny(path, "?#"); end >= 0 {
		path = path[:end]
	}
	return []byte(onSameHost(strings.TrimPrefix(path, string(x.Proxied.Prefix))))
}
