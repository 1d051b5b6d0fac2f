package keyring_test

import (
	"testing"

	"github.com/meshgw/meshgw/gossip/keyring"
)

func FuzzKeyring(f *testing.F) {
	f.Add([]byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`))
	f.Add([]byte(`["MDEyMzQ1Njc4OWFiY2RlZg==", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`))
	f.Add([]byte(`[""]`))
	f.Add([]byte(`[null, 3]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		keys, err := keyring.Parse(data)
		if err == nil && (len(keys) == 0 || len(keys[0]) < 16) {
			t.Errorf("%q is taken for a keyring without a key", data)
		}
	})
}
