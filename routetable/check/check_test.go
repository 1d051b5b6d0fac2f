package check_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable/check"
)

func TestNetworksAreMasked(t *testing.T) {
	for text, want := range map[string]string{
		"10.1.2.3/8":       "10.0.0.0/8",
		"10.1.2.3":         "10.1.2.3/32",
		"::ffff:10.1.2.3":  "10.1.2.3/32",
		"fe80::1%eth0":     "fe80::1/128",
		"::ffff:1.2.3.4/9": "",
		"10.1.2":           "",
	} {
		got, err := check.Network(text)
		if (err != nil && want != "") || (err == nil && got.String() != want) {
			t.Errorf("%s: got %s, %v, want %q", text, got, err, want)
		}
	}
}

func TestOriginsAreThoseThatBrowsersSend(t *testing.T) {
	for origin, want := range map[string]bool{
		"https://app.example.com": true, "https://*.example.com:8443": true, "capacitor://localhost": true, "file://": true,
		"https://app.example.com/": false, "app.example.com": false, "https://a b": false, "https://user@example.com": false,
	} {
		if check.IsOrigin(origin) != want {
			t.Errorf("%s: got %v, want %v", origin, !want, want)
		}
	}
}
