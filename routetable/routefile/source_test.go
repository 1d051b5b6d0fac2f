package routefile_test

import (
	"strings"
	"testing"
)

func TestAnErrorDoesNotQuoteAPastedSecret(t *testing.T) {
	t.Parallel()
	for jwt, isQuoted := range map[string]bool{
		`{secret: hunter2, algorithms: HS256}`:                  false,
		`{"secret":"hunter2"}`:                                  false,
		`{secret: "hunter2}`:                                    false,
		`{secret: ` + strings.Repeat("hunter2", 40) + `, a: b}`: false,
		`{secret: secret:hunter2}`:                              true,
		`{jwks: "http://me:hunter2@a.test"}`:                    false,
		`{secret: ./hunter2}`:                                   true,
	} {
		_, err := readValid("routes:\n- name: a\n  respond: {status: 200}\n  auth: {jwt: " + jwt + "}")
		if err == nil || strings.Contains(err.Error(), "hunter2") != isQuoted {
			t.Errorf("%s: got %v, want an error that quotes the value: %t", jwt, err, isQuoted)
		}
	}
}
