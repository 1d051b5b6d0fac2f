//go:build root

package e2e

import (
	"context"
	"testing"
)

func pageOfANameServer(t *testing.T, browser context.Context) {
	w := newWorld(t)
	a := w.start("a", "--region", "eu", "--public-addresses", "192.0.2.1,2001:db8::1",
		"--dns", "127.0.0.1:0", "--dns-zone", "gw.example.com", "--dns-name-servers", "ns1.example.com")
	p := openTab(browser, t, "http://"+a.listen.Admin+"/", 1280, 900)
	p.shows("#answers", "a answers on "+a.listen.DNS, "eu.gw.example.com", "1 node in eu", "192.0.2.1", "2001:db8::1")
	p.picture("dns")
	w.run("meshgw", "drain", "--admin", a.listen.Admin)
	p.shows("#answers", "no node is serving", "192.0.2.1")
	p.isClean(a.listen.Admin)
}
