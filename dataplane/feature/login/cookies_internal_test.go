package login

import "testing"

// A browser ignores a cookie from an HTTP site if it has a Secure cookie of that name.
func TestCookiesForHTTPAndHTTPSHaveDifferentNames(t *testing.T) {
	for _, domain := range []string{"", "example.com"} {
		j := newJar("name", domain)
		for i, name := range j.plain {
			if j.secure[i] == name {
				t.Errorf("with the domain %q, both cookies are named %s", domain, name)
			}
		}
	}
}
