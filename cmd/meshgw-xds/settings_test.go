package main

import (
	"strings"
	"testing"
)

func TestMistakesInOptionsAreNamedInOneLine(t *testing.T) {
	for args, want := range map[string]string{
		"":                               "--upstreams is missing",
		"--upstream orders":              "-upstream; --help",
		"--upstreams orders cart":        "separated by commas",
		"--upstreams a/b":                "no name of an upstream",
		"--upstreams a --listen 18000":   `--listen: "18000" is not HOST:PORT`,
		"--upstreams a --metrics host:x": `--metrics: "host:x" is not HOST:PORT`,
		"--upstreams a --cert a.pem":     "belong together",
		"--upstreams a --listen :18000":  "set --cert, --key and --client-ca",
	} {
		var out strings.Builder
		if _, err := parse(strings.Fields(args), &out); err == nil || !strings.Contains(err.Error(), want) || out.Len() > 0 {
			t.Errorf("%s: got %v and %q; want %s", args, err, &out, want)
		}
	}
}
