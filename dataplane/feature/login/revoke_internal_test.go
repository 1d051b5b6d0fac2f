package login

import "testing"

func TestALogoutLeavesTheGrantAtGoogleAlone(t *testing.T) {
	for issuer, want := range map[string]bool{"https://accounts.google.com": false, "https://id.example.com": true} {
		d := document{RevocationURL: issuer + "/revoke"}
		d.IssuerURL = issuer
		if got := d.revokesSingleLogins(); got != want {
			t.Errorf("%s: got %t, want %t", issuer, got, want)
		}
	}
}
