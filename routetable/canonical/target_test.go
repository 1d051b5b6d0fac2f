package canonical_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/canonical"
)

func TestTargetsGetTheirCanonicalForm(t *testing.T) {
	for raw, want := range map[string]string{
		"/":                          "/",
		"/a/b":                       "/a/b",
		"//a///b/":                   "/a/b/",
		"/a/./b/../c":                "/a/c",
		"/a/..":                      "/",
		"/a/.":                       "/a/",
		"/%61%2D%7e":                 "/a-~",
		"/a%3ab":                     "/a:b",
		"/%2e/b":                     "/b",
		"/a/%2E%2e/b":                "/b",
		"/%252e%252e/":               "/%252e%252e/",
		"/a|b":                       "/a%7Cb",
		"/caf%c3%a9":                 "/caf%C3%A9",
		"/a;v=1/b":                   "/a;v=1/b",
		"/...":                       "/...",
		"/a?x=/../%00&y":             "/a",
		"http://example.com":         "/",
		"HTTP://example.com/a/../b":  "/b",
		"https://example.com?q":      "/",
		"http://user@host/x":         "/x", // ParseHost refuses the authority
		"*":                          "*",
		"/a%20b":                     "/a%20b",
		"/a/../../" + "a":            "",
		"/..":                        "",
		"/%2e%2e/etc":                "",
		"/a/..;/b":                   "",
		"/.;x/b":                     "",
		"/a%2fb/../c%2Fd":            "/c%2Fd",
		"/%2f":                       "/%2F",
		"/a%252fb":                   "/a%252fb",
		"/a%2f..":                    "",
		"/a%2F%2e;x%2Fb/c":           "",
		"/..%2fb":                    "",
		"/a%5cb":                     "/a%5Cb",
		"/a%5c..":                    "",
		"/a%5C%2e;x%2Fb/c":           "",
		"/..%5c":                     "",
		"/a\\b":                      "",
		"/a%00":                      "",
		"/a%0d%0ab%09":               "/a%0D%0Ab%09", // names of files may have them
		"/a%7f%1F":                   "/a%7F%1F",
		"/a\r":                       "",
		"/a\n":                       "",
		"/a\tb":                      "",
		"/a\x7f":                     "",
		"/a%":                        "",
		"/a%2":                       "",
		"/a%zz":                      "",
		"/a#b":                       "",
		"/a?b#c":                     "",
		"/a b":                       "",
		"/caf\xc3\xa9":               "/caf%C3%A9",
		"/a?\x7f":                    "",
		"/a?\x01":                    "",
		"":                           "",
		"a":                          "",
		"example.com:80":             "",
		"ftp://example.com/":         "",
		"http:///a":                  "",
		"http://[::1]:80/a":          "/a",
		"/a/b/c/../../../../" + "..": "",
	} {
		got, err := canonical.ParseTarget(nil, []byte(raw))
		if string(got.Path) != want || (err != nil) != (want == "") {
			t.Errorf("ParseTarget(%q) = %q, %v; want %q", raw, got.Path, err, want)
		}
		if err != nil && !errors.Is(err, canonical.ErrTarget) {
			t.Errorf("ParseTarget(%q): %v does not wrap ErrTarget", raw, err)
		}
	}
}

func TestTargetsAreSentOnAsTheyCame(t *testing.T) {
	for raw, want := range map[string]string{
		"/":                             "/",
		"/a//b///":                      "/a//b///",
		"//a":                           "//a",
		"/%7Eann/%61%2d":                "/%7Eann/%61%2d",
		"/a%2fb%5cc":                    "/a%2fb%5cc",
		"/a|b\"{}":                      "/a|b\"{}",
		"/.well-known/..a":              "/.well-known/..a",
		"/caf\xc3\xa9//%7E":             "/caf%C3%A9//%7E",
		"/a?b=//%7e|&c=\xe2\x82\xac%zz": "/a?b=//%7e|&c=%E2%82%AC%zz",
		"http://a.test":                 "/",
		"http://a.test//b":              "//b",
		"/a//./%7Eb":                    "/a/~b", // servers remove dot segments differently, so the upstream gets the canonical form
		"/a//%2e%2E/b":                  "/b",
		"/a/.":                          "/a/",
	} {
		got, err := canonical.ParseTarget([]byte("kept"), []byte(raw))
		sent := string(got.Sent)
		if got.HasQuery {
			sent += "?" + string(got.Query)
		}
		if sent != want || err != nil {
			t.Errorf("ParseTarget(%q) is sent on as %q, %v; want %q", raw, sent, err, want)
		}
	}
}

func TestSentPrefixIsWhatBecameTheCanonicalOne(t *testing.T) {
	for _, c := range []struct{ sent, prefix, want string }{
		{"/fetch//http://x", "/fetch", "/fetch"},
		{"//fetch/%61", "/fetch", "//fetch"},
		{"/%66etch/%61", "/fetch", "/%66etch"},
		{"/a///b//c", "/a/b", "/a///b"},
		{"/caf%c3%A9/x", "/caf%C3%A9", "/caf%c3%A9"},
		{"/a|b/x", "/a%7Cb", "/a|b"},
		{"/R%26D/x", "/R&D", "/R%26D"},
		{"/a", "", ""},
	} {
		if got := canonical.SentPrefix([]byte(c.sent), len(c.prefix)); c.sent[:got] != c.want {
			t.Errorf("%q of %q: %q, want %q", c.prefix, c.sent, c.sent[:got], c.want)
		}
	}
}

func TestTargetKeepsQueryAndAuthority(t *testing.T) {
	got, err := canonical.ParseTarget(nil, []byte("https://Example.com:8443/a?b=%zz&c"))
	if err != nil {
		t.Fatal(err)
	}
	if got.Scheme != "https" || string(got.Authority) != "Example.com:8443" || string(got.Query) != "b=%zz&c" || !got.HasQuery {
		t.Errorf("got %+v", got)
	}
}

func TestHostsGetTheirCanonicalForm(t *testing.T) {
	for raw, want := range map[string]struct {
		host string
		port int
	}{
		"example.com":       {"example.com", 0},
		"EXAMPLE.com.":      {"example.com", 0},
		"example.com:8080":  {"example.com", 8080},
		"a_b.example":       {"a_b.example", 0},
		"127.0.0.1:80":      {"127.0.0.1", 80},
		"[::1]":             {"[::1]", 0},
		"[0:0:0::1]:443":    {"[::1]", 443},
		"[::FFFF]":          {"[::ffff]", 0},
		"xn--bcher-kva.de":  {"xn--bcher-kva.de", 0},
		"":                  {},
		".":                 {},
		"a..b":              {},
		"a..":               {},
		".a":                {},
		"a@b":               {},
		"a,b":               {},
		"a b":               {},
		"a<b":               {},
		"a/b":               {},
		"a%41":              {},
		"a:":                {},
		"a:0":               {},
		"a:65536":           {},
		"a:99999999":        {},
		"a:+1":              {},
		"a:1:2":             {},
		"b\xc3\xbccher.de":  {},
		"\xff":              {},
		"::1":               {},
		"[::1":              {},
		"[::1]x":            {},
		"[::1%25eth0]":      {},
		"[127.0.0.1]":       {},
		"127.1":             {},
		"0x7f000001":        {},
		"0x7f.1":            {},
		"2130706433":        {},
		"127.0.0.01":        {},
		"256.0.0.1":         {},
		"user:pass@host:80": {},
	} {
		host, port, err := canonical.ParseHost(nil, []byte(raw))
		if (string(host) != want.host && err == nil) || (port != want.port && err == nil) || (err != nil) != (want.host == "") {
			t.Errorf("ParseHost(%q) = %q, %d, %v; want %v", raw, host, port, err, want)
		}
		if err != nil && !errors.Is(err, canonical.ErrHost) {
			t.Errorf("ParseHost(%q): %v does not wrap ErrHost", raw, err)
		}
	}
}

func TestParsingTargetsDoesNotAllocate(t *testing.T) {
	buf := make([]byte, 0, 256)
	target, host := []byte("/v1/orders/%41/../17?x=1"), []byte("API.example.com:8080")
	if n := testing.AllocsPerRun(100, func() {
		if _, err := canonical.ParseTarget(buf, target); err != nil {
			t.Fatal(err)
		}
		if _, _, err := canonical.ParseHost(buf, host); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

// The escaping of a character must not matter.
func TestEveryByteHasOneCanonicalForm(t *testing.T) {
	for c := range 256 {
		alone, errAlone := canonical.AppendPath(nil, []byte{'/', byte(c)})
		behind, errBehind := canonical.AppendPath(nil, []byte{'/', '.', '/', byte(c)})
		if !bytes.Equal(alone, behind) || (errAlone != nil) != (errBehind != nil) {
			t.Errorf("byte %#02x: %q, %v and %q, %v", c, alone, errAlone, behind, errBehind)
		}
	}
}

func FuzzParseTarget(f *testing.F) {
	for _, s := range []string{"/a/../b", "/%2e%2e/", "http://x/..", "//", "/a?b", "*", "/;/..;/"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		got, err := canonical.ParseTarget(nil, raw)
		if err != nil {
			return
		}
		if string(got.Path) == "*" {
			return
		}
		for segment := range strings.SplitSeq(strings.ReplaceAll(string(got.Path[1:]), "%2F", "/"), "/") {
			if segment == ".." || segment == "." {
				t.Fatalf("%q became %q", raw, got.Path)
			}
		}
		if got.Path[0] != '/' || bytes.Contains(got.Path, []byte("//")) || bytes.ContainsAny(got.Path, " \\#?") {
			t.Fatalf("%q became %q", raw, got.Path)
		}
		again, err := canonical.ParseTarget(nil, got.Path)
		if err != nil || !bytes.Equal(again.Path, got.Path) {
			t.Fatalf("%q became %q, then %q (%v)", raw, got.Path, again.Path, err)
		}
		sent, err := canonical.ParseTarget(nil, got.Sent)
		if err != nil || !bytes.Equal(sent.Path, got.Path) || !bytes.Equal(sent.Sent, got.Sent) {
			t.Fatalf("%q was matched as %q and sent on as %q, which is %q (%v)", raw, got.Path, got.Sent, sent.Path, err)
		}
		for n := range got.Path {
			if got.Path[n] == '/' {
				whole, err := canonical.AppendPath(nil, got.Sent[:canonical.SentPrefix(got.Sent, n)])
				if n > 0 && (err != nil || !bytes.Equal(whole, got.Path[:n])) {
					t.Fatalf("%q begins with %q, where %q was matched (%v)", got.Sent, whole, got.Path[:n], err)
				}
			}
		}
	})
}

func FuzzParseHost(f *testing.F) {
	for _, s := range []string{"a.b:80", "[::1]:1", "127.0.0.1", "a@b", "1.2.3"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		host, port, err := canonical.ParseHost(nil, raw)
		if err != nil {
			return
		}
		again, _, err := canonical.ParseHost(nil, host)
		if err != nil || !bytes.Equal(again, host) || port < 0 || port > 65535 {
			t.Fatalf("%q became %q, then %q (%v)", raw, host, again, err)
		}
	})
}
