package settings

import "testing"

func TestTheKeyOfAnAccountBindingIsTakenAsAuthoritiesShowIt(t *testing.T) {
	t.Parallel()
	for _, given := range []string{"-_8", "-_8=", "+/8="} {
		c, err := Load(map[string][]string{"acme-key-id": {"id"}, "acme-key": {given}}, nil, "")
		if err != nil || c.ACME.MACKey != "-_8" {
			t.Errorf("%s becomes %q: %v", given, string(c.ACME.MACKey), err)
		}
	}
}
