package node

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/test/poll"
)

func clientOf(t *testing.T, n *Node) *api.Client {
	t.Helper()
	client, err := api.New(n.addresses.All().Admin, "", &http.Client{Transport: &http.Transport{DisableKeepAlives: true}})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func statementsOf(t *testing.T, n *Node, month string) api.TenantUsagePage {
	t.Helper()
	page, err := clientOf(t, n).AllTenantUsage(t.Context(), api.TenantUsageQuery{Month: month})
	if err != nil {
		t.Fatal(err)
	}
	return page
}

// A seller is a lone node that has served a closed month, the previous month and the current month. Its tenant and its
// limit are gone, so no heading can be reconstructed.
type seller struct {
	cfg    settings.Config
	env    Environment
	bills  map[string]api.TenantUsagePage // by month
	backup []byte
}

func newSeller(t *testing.T) *seller {
	t.Helper()
	const routes = `{"limits": [{"name": "%[1]s", "key": "tenant", "rate": "100/month"}],
		"routes": [{"name": "api", "auth": {"api_key": {}}, "plans": "pro", "limits": "%[1]s", "respond": {"status": 200}}]}`
	var offset atomic.Int64
	s := &seller{cfg: testNodeConfig(t, "127.0.0.1"), bills: map[string]api.TenantUsagePage{}}
	s.env = Environment{Now: func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }}
	first := billing.MonthAt(time.Now()) + 1
	whileRunningIn(t, s.cfg, s.env, func(n *Node) {
		admin := n.addresses.All().Admin
		askNode(t, admin+"/v1/routes", fmt.Sprintf(routes, "calls"))
		askNode(t, admin+"/v1/bans", `{"cidr": "192.0.2.1", "for": "9000h"}`)
		created, err := clientOf(t, n).CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "pro"}, api.TenantOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for month := first; month < first+3; month++ {
			offset.Store(int64(time.Until(month.Start().AddDate(0, 0, 10))))
			askNode(t, admin+"/v1/tenants/acme/usage/extra", `{"limit": "calls", "amount": 7}`)
			sendWithKey(t, n, created.Key)
			poll.Until(t, "the request is counted", func() bool { return statementsOf(t, n, "").Rows[0].Used == 1 })
			s.bills[month.String()] = statementsOf(t, n, "")
		}
		poll.Until(t, "the first month is closed", func() bool { return n.limitState.Books().Months()[0] > first })
		askNode(t, admin+"/v1/tenants/acme/remove", `{}`)
		running := statementsOf(t, n, "")
		s.bills[running.Month].Rows[0].Spans = running.Rows[0].Spans // the removal has ended the tenant's span
		askNode(t, admin+"/v1/routes", fmt.Sprintf(routes, "requests"))
		if s.backup, err = downloadBackup(t, n); err != nil {
			t.Fatal(err)
		}
	})
	return s
}

func sendWithKey(t *testing.T, n *Node, key string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.addresses.All().HTTP, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("X-Api-Key", key)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("got %+v and the error %v, want 200", response, err)
	}
}

// after returns the settings of a node with a copy of the seller's directory, in which harm has changed a file.
func (s *seller) after(t *testing.T, name string, harm func(path string) error) settings.Config {
	t.Helper()
	cfg := s.cfg
	cfg.DataDir = t.TempDir()
	if err := errors.Join(os.CopyFS(cfg.DataDir, os.DirFS(s.cfg.DataDir)), harm(filepath.Join(cfg.DataDir, name))); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestALoneNodeBillsExactlyOrSaysThatItCannot(t *testing.T) {
	t.Parallel()
	s := newSeller(t)
	harms := map[string]func(string) error{
		"removed": os.Remove,
		"emptied": func(path string) error { return os.Truncate(path, 0) },
		"truncated": func(path string) error {
			info, err := os.Stat(path)
			if err != nil {
				return err
			}
			return os.Truncate(path, info.Size()/2)
		},
	}
	t.Run("each file", func(t *testing.T) {
		err := fs.WalkDir(os.DirFS(s.cfg.DataDir), ".", func(name string, entry fs.DirEntry, err error) error {
			for how, harm := range harms {
				if err == nil && !entry.IsDir() {
					t.Run(name+" "+how, func(t *testing.T) { s.checkBills(t, s.after(t, name, harm)) })
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
	t.Run("a restored backup", func(t *testing.T) {
		cfg := restoredConfig(t, testNodeConfig(t, "127.0.0.1"), parseBackup(t, s.backup, nil), "")
		for range 2 {
			whileRunningIn(t, cfg, s.env, func(n *Node) {
				for month, want := range s.bills {
					if got := statementsOf(t, n, month); !reflect.DeepEqual(got.Rows, want.Rows) {
						t.Errorf("got %+v, want %+v", got, want)
					}
				}
			})
		}
	})
	t.Run("an accepted loss", func(t *testing.T) { s.checkAcceptance(t, s.after(t, "headings.snapshot", os.Remove)) })
	t.Run("a lost file of bans", func(t *testing.T) {
		whileRunningIn(t, s.after(t, "bans.snapshot", os.Remove), s.env, func(n *Node) {
			if why := n.startup.WhyDamaged(); !strings.Contains(why, "bans.snapshot") {
				t.Errorf("the node says %q, want it to name the file", why)
			}
		})
	})
}

// checkBills starts a node that need not become ready.
func (s *seller) checkBills(t *testing.T, cfg settings.Config) {
	t.Helper()
	n := New(cfg, "test", noLog()).WithEnvironment(s.env)
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-n.opened
	if n.plane == nil || !n.startup.DataState().HasTenants() {
		return // the node refuses all reports
	}
	for month, want := range s.bills {
		if got := statementsOf(t, n, month); !got.Incomplete && !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v or an incomplete list", got, want)
		}
	}
}

func (s *seller) checkAcceptance(t *testing.T, cfg settings.Config) {
	t.Helper()
	whileRunningIn(t, cfg, s.env, func(n *Node) {
		for _, ask := range []api.LossRequest{{}, {Month: statementsOf(t, n, "").Month}} {
			if page := statementsOf(t, n, ""); !page.Incomplete || !strings.Contains(page.Warnings[0], "meshgw accept-loss") {
				t.Errorf("got %+v, want a warning that names the command", page)
			}
			if _, err := clientOf(t, n).AcceptLoss(t.Context(), ask); err != nil {
				t.Fatal(err)
			}
		}
	})
	whileRunningIn(t, cfg, s.env, func(n *Node) {
		page := statementsOf(t, n, "")
		if page.Incomplete || len(page.Notes) != 2 || !reflect.DeepEqual(page.Unlisted, []api.UnlistedUsage{{Used: 1}}) {
			t.Errorf("got %+v, want a complete list with two notes and one unlisted request", page)
		}
		if _, err := downloadBackup(t, n); err != nil {
			t.Error(err)
		}
	})
}
