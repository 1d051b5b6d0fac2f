package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestMistakesInOptionsAreNamedInOneLine(t *testing.T) {
	for args, want := range map[string]string{
		"":                               "--upstreams is missing",
		"--upstream orders":              `did you mean "--upstreams"`,
		"--upstreams orders cart":        `unknown command "cart"`,
		"--upstreams a/b":                "not a valid upstream name",
		"--upstreams a --listen=18000":   `--listen: "18000" is not HOST:PORT`,
		"--upstreams a --listen 18000":   `--listen: "18000" is not HOST:PORT`,
		"--upstreams a --metrics host:x": `--metrics: "host:x" is not HOST:PORT`,
		"--upstreams a --cert a.pem":     "must be set together",
		"--upstreams a --listen :18000":  "set --cert, --key and --client-ca, or allow plaintext with --insecure",
		"--upstreams a --insecure --cert a.pem --key a-key.pem": "cannot be combined with --cert",
	} {
		var out, errs strings.Builder
		code := run(t.Context(), strings.Fields(args), &out, &errs)
		if first, _, _ := strings.Cut(errs.String(), "\n"); code != 2 || !strings.Contains(first, want) || out.Len() > 0 {
			t.Errorf("%s: got exit code %d, %q and %q; want %s", args, code, &errs, &out, want)
		}
	}
}

func TestInsecureAllowsPlaintextOnAnyAddress(t *testing.T) {
	var s settings
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	s.addFlags(flags)
	if err := flags.Parse(strings.Fields("--upstreams a --listen :18000 --insecure")); err != nil {
		t.Fatal(err)
	}
	if err := s.complete(); err != nil {
		t.Error(err)
	}
}
