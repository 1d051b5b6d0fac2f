package certificates

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAReplacementIsSavedBeforeItBegins(t *testing.T) {
	t.Parallel()
	dir, oldAccount := filepath.Join(t.TempDir(), "data"), accountKey(t)
	a, data := openWithDir(t, dir, new(keyring))
	a.store.SetAccount(oldAccount)
	a.store.Succeed("a", "shop.example", selfSigned(t, "shop.example"))
	replaceAfterRename := func(from, to string) error {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
		a.authority = startBindingAuthority(t).node(t, true) // each of these authorities opens only one account
		return NewReplacer(a).Replace(t.Context())
	}

	err := replaceAfterRename(dir, dir+".away")
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusInsufficientStorage {
		t.Errorf("without a disk: got %v, want status 507", err)
	}
	if _, begun := a.store.ReplacedAccount(); begun || a.store.Account() != oldAccount {
		t.Error("a replacement that was rejected has begun")
	}

	if err := replaceAfterRename(dir+".away", dir); err != nil {
		t.Fatal(err)
	}
	data.Close()
	restarted := open(t, dir, new(keyring))
	if _, listed := restarted.store.ReplacedCertificates()["shop.example"]; !listed || restarted.store.Account() == oldAccount {
		t.Error("the replacement is forgotten after a restart")
	}
}
