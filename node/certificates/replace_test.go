package certificates

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestAReplacementIsSavedBeforeItBegins(t *testing.T) {
	t.Parallel()
	dir, oldAccount := filepath.Join(t.TempDir(), "data"), accountKey(t)
	a, data := openWithDir(t, dir, new(fakeKeyring))
	a.store.SetAccount(time.Now(), oldAccount)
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
	restarted := open(t, dir, new(fakeKeyring))
	if _, listed := restarted.store.ReplacedCertificates()["shop.example"]; !listed || restarted.store.Account() == oldAccount {
		t.Error("the replacement is forgotten after a restart")
	}
}

// refusingAuthority rejects all orders while refuses is true.
type refusingAuthority struct {
	http.RoundTripper

	refuses atomic.Bool
}

func (a *refusingAuthority) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/order" || !a.refuses.Load() {
		return a.RoundTripper.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusBadRequest)
	_, err := w.WriteString(`{"type": "urn:ietf:params:acme:error:dns", "status": 400}`)
	return w.Result(), err
}

func TestACustomersBrokenDNSDoesNotKeepAStolenAccountOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, 90*24*time.Hour)
		authority := &refusingAuthority{RoundTripper: h.renewingMesh}
		var replacer *Replacer
		prepare := h.prepare
		h.prepare = func(a *Automatic) {
			prepare(a)
			a.authority.transport = authority
			replacer = NewReplacer(a)
		}
		h.members = []string{"a"}
		h.start("a")
		go replacer.Run(t.Context())
		h.mustGet("a", customer)

		authority.refuses.Store(true)
		if err := replacer.Replace(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if got := replacer.Status(); got.Account != api.AccountClosed || got.Certificates[0].State != api.CertificateWaiting {
			t.Errorf("got %+v, want a closed account and a certificate that is still served", got)
		}
		authority.refuses.Store(false)
		time.Sleep(15 * time.Minute)
		if got := replacer.Status(); !got.Done() {
			t.Errorf("got %+v after the customer has repaired the record", got)
		}
	})
}

func TestARefusedNameIsNotServedWithItsRevokedCertificate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startHosting(t, 90*24*time.Hour)
		var replacer *Replacer
		prepare := h.prepare
		h.prepare = func(a *Automatic) {
			prepare(a)
			replacer = NewReplacer(a)
		}
		h.members = []string{"a"}
		h.start("a")
		go replacer.Run(t.Context())
		h.mustGet("a", customer)

		h.status.Store(http.StatusNotFound)
		if err := replacer.Replace(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if got := replacer.Status(); !got.Done() || h.handshake("a", customer) != nil {
			t.Errorf("the old certificate is still served, or the replacement is unfinished: %+v", got)
		}
		h.status.Store(http.StatusOK)
		time.Sleep(2 * time.Minute)
		h.mustGet("a", customer)
	})
}
