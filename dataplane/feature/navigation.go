package feature

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// IsNavigation reports whether a browser is loading a page, so that it can come back to the page after a login.
func IsNavigation(x *exchange.Exchange) bool {
	return (string(x.Method) == "GET" || x.IsHead()) &&
		x.Upgrade == nil &&
		WantsPage(x)
}

// WantsPage reports whether a browser will show the response as a page. Sec-Fetch-Mode alone cannot decide this,
// because a service worker changes it, and browsers send it only over HTTPS and to localhost.
func WantsPage(x *exchange.Exchange) bool {
	mode, _ := x.Header("sec-fetch-mode")
	accept, _ := x.Header("accept")
	switch string(mode) {
	case "navigate":
		return true
	case "cors": // a script that fetches a fragment of HTML does not list the other types of a page load
		return bytes.Contains(accept, []byte("text/html")) && bytes.Contains(accept, []byte("application/xhtml+xml"))
	}
	return bytes.Contains(accept, []byte("text/html"))
}
