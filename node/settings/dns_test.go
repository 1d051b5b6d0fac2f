package settings

import (
	"slices"
	"strings"
	"testing"
)

func TestDNSSettingsThatCannotWorkAreRejected(t *testing.T) {
	for _, tt := range []struct{ file, want string }{
		{`listen: {dns: ":53"}`, "needs both --dns-zone and --dns-name-servers"},
		{`dns: {name_servers: [ns.example]}`, "set --dns-zone"},
		{`acme: {dns: mesh}`, "set --dns-zone"},
		{`dns: {zone: gw.example, name_servers: [ns.GW.example.]}`, "ns.gw.example is inside the zone"},
		{`dns: {zone: gw.example, name_servers: [192.0.2.1]}`, "not an IP address"},
		{`dns: {zone: "*.example"}`, "want a name such as gw.example.com"},
		{`dns: {zone: gw..example}`, "want a name such as gw.example.com"},
		{`dns: {zone: bücher.example}`, "xn--"},
		{`dns: {ttl: 1500ms}`, "whole seconds"},
		{`node: {public_addresses: [0.0.0.0]}`, "clients can connect to"},
		{`node: {public_addresses: ["192.0.2.1:80"]}`, "without a port"},
		{`node: {public_addresses: [10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4, 10.0.0.5]}`, "at most 4"},
	} {
		if _, err := Load(nil, nil, write(t, tt.file)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want an error with %q", tt.file, err, tt.want)
		}
	}
}

func TestADrainThatEndsBeforeCachedAnswersIsWarnedOf(t *testing.T) {
	for drain, want := range map[string]bool{"30s": true, "35s": false} {
		cfg, err := Load(flagsOf("dns-zone", "gw.example", "public-addresses", "192.0.2.1", "drain", drain), nil, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.ContainsFunc(cfg.Warnings(), func(w string) bool { return strings.Contains(w, "--drain") }); got != want {
			t.Errorf("--drain %s: got the warnings %q", drain, cfg.Warnings())
		}
	}
}
