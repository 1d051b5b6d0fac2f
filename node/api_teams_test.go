package node

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/poll"
)

const platformFile = `
teams:
  - {name: orders, areas: [{path_prefixes: [/orders]}], addresses: [127.0.0.1]}
  - {name: users, areas: [{path_prefixes: [/users]}], addresses: [127.0.0.1]}
routes: [{name: rest, respond: {status: 204}}]
`

// fileOfTeam returns a route and an upstream. value is hidden from readers.
func fileOfTeam(team, value string) []byte {
	return fmt.Appendf(nil, `
upstreams: [{name: %[1]s.up, endpoints: ["http://127.0.0.1:1"]}]
routes: [{name: %[1]s.all, match: [{path_prefix: /%[1]s, headers: [{name: x-key, value: %[2]s}]}], upstream: %[1]s.up}]
`, team, value)
}

// teamsMesh is a node with two teams that have applied their files.
type teamsMesh struct {
	ops, reader, orders, ordersReader, users, controller *api.Client
}

func startTeams(t *testing.T) (m teamsMesh) {
	t.Helper()
	clients := map[string]**api.Client{
		"write": &m.ops, "read": &m.reader, "source": &m.controller,
		"team:orders": &m.orders, "team-read:orders": &m.ordersReader, "team:users": &m.users,
	}
	var roles []string
	for role := range clients {
		roles = append(roles, role)
	}
	base := startWithRoles(t, roles, func(cfg *settings.Config) {
		cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring")
		keys := fmt.Appendf(nil, "[%q]", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("k"), 32)))
		if err := os.WriteFile(cfg.Gossip.KeyringFile, keys, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	for role, client := range clients {
		*client, _ = api.New(base, "token-with-the-role-"+role, nil)
	}
	mustApply(t, m.ops, []byte(platformFile), api.ApplyOptions{})
	mustApply(t, m.orders, fileOfTeam("orders", "orders-value"), api.ApplyOptions{Prune: true})
	mustApply(t, m.users, fileOfTeam("users", "users-value"), api.ApplyOptions{Prune: true})
	return m
}

func mustApply(t *testing.T, c *api.Client, doc []byte, o api.ApplyOptions) api.Applied {
	t.Helper()
	applied, err := c.Apply(t.Context(), doc, o)
	if err != nil {
		t.Fatal(err)
	}
	return applied
}

func errorOf[T any](_ T, err error) error { return err }

// wantRefusal checks the status and a part of the message of an error.
func wantRefusal(t *testing.T, err error, status int, text string) {
	t.Helper()
	if !hasStatus(err, status) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %d with %q", err, status, text)
	}
}

func TestATeamChangesOnlyItsOwnObjects(t *testing.T) {
	t.Parallel()
	m, ctx, none := startTeams(t), t.Context(), api.ApplyOptions{}
	const invalid, forbidden = http.StatusUnprocessableEntity, http.StatusForbidden
	unprefixed := []byte(`routes: [{name: x, match: [{path: /orders/x}], respond: {status: 200}}]`)
	wantRefusal(t, errorOf(m.orders.Apply(ctx, unprefixed, none)), invalid, "write orders.x")
	wantRefusal(t, errorOf(m.orders.Apply(ctx, fileOfTeam("users", "v"), none)), invalid, "begin with")
	wantRefusal(t, errorOf(m.orders.Apply(ctx, []byte(platformFile), none)), invalid, "ask an operator")
	wantRefusal(t, errorOf(m.orders.DeleteRoute(ctx, "users.all", none)), http.StatusNotFound, "does not exist")
	wantRefusal(t, errorOf(m.orders.Undo(ctx, "3", none)), forbidden, "only its own")
	wantRefusal(t, errorOf(m.orders.Rollback(ctx, "1", none)), forbidden, "teams may not")
	wantRefusal(t, errorOf(m.ops.WithTeam("orders").Rollback(ctx, "1", none)), forbidden, "teams may not")
	wantRefusal(t, errorOf(m.orders.WithTeam("users").ListRoutes(ctx)), forbidden, "acts for team orders")
	wantRefusal(t, errorOf(m.ordersReader.Apply(ctx, fileOfTeam("orders", "v"), none)), forbidden, "only reads")
	asController := api.ApplyOptions{Source: "source"}
	wantRefusal(t, errorOf(m.controller.Apply(ctx, fileOfTeam("orders", "v"), asController)), invalid, "team orders")
	wantRefusal(t, errorOf(m.ops.Apply(ctx, []byte(`teams: [{name: eu}]`), none)), invalid, "region")
	mustApply(t, m.ops, []byte(`limits: [{name: shop.x, rate: 1/s, key: [route]}]`), none)
	wantRefusal(t, errorOf(m.ops.Apply(ctx, []byte(`teams: [{name: shop}]`), none)), invalid, "limit shop.x")

	if a := mustApply(t, m.ops, []byte(platformFile), api.ApplyOptions{Prune: true}); len(a.Changes) != 1 {
		t.Errorf("the operators' prune: got %v, want only their limit", a.Changes)
	}
	if a, err := m.ops.Rollback(ctx, "1", none); err != nil || len(a.Changes) > 0 {
		t.Errorf("the operators' rollback: got %v, %v, want no changes", a.Changes, err)
	}
	pruned := mustApply(t, m.orders, []byte("routes: []"), api.ApplyOptions{Prune: true})
	if undone, err := m.orders.Undo(ctx, pruned.ID, none); err != nil || len(pruned.Changes) != 2 || len(undone.Changes) != 2 {
		t.Errorf("the team's prune and undo: got %v, %v and %v", pruned.Changes, undone.Changes, err)
	}

	wantRefusal(t, errorOf(m.orders.PutSecret(ctx, api.SecretRequest{Name: "users.k", Content: "x"})), invalid, "orders.")
	wantRefusal(t, errorOf(m.controller.PutSecret(ctx, api.SecretRequest{Name: "users.k", Content: "x"})), invalid, "team users")
	for _, c := range []*api.Client{m.ops, m.users} {
		if _, err := c.PutSecret(ctx, api.SecretRequest{Name: "users.k", Content: "x"}); err != nil {
			t.Error(err)
		}
	}
	wantRefusal(t, errorOf(m.orders.RemoveSecret(ctx, "users.k")), invalid, "orders.")
	if secrets, err := m.orders.Secrets(ctx); err != nil || len(secrets) > 0 {
		t.Errorf("the team's secrets: got %v, %v", secrets, err)
	}
}

func TestATeamReadsOnlyItsOwnObjects(t *testing.T) {
	t.Parallel()
	m, ctx := startTeams(t), t.Context()
	endpoint := api.EndpointDrainRequest{EndpointScope: api.EndpointScope{URL: "http://127.0.0.1:1"}}
	if _, err := m.users.DrainEndpoint(ctx, endpoint, false); err != nil {
		t.Fatal(err)
	}
	for c, seesValue := range map[*api.Client]bool{m.orders: true, m.ordersReader: false, m.reader.WithTeam("orders"): false} {
		var seen strings.Builder
		add := func(v any, err error) {
			if err != nil {
				t.Error(err)
			}
			fmt.Fprintf(&seen, "%+v\n", v)
		}
		for _, version := range []string{"", "3"} {
			doc, _, err := c.Document(ctx, version, false)
			add(string(doc), err)
		}
		doc, err := c.Teams(ctx, true)
		add(string(doc), err)
		add(c.Status(ctx))
		add(c.Upstreams(ctx))
		add(c.ListRoutes(ctx))
		add(c.History(ctx))
		add(c.EndpointDrains(ctx))
		add(c.Requests(ctx, api.RequestFilter{}, true))
		add(c.Diff(ctx, []byte("routes: []"), api.ApplyOptions{Prune: true}))
		add(c.Explain(ctx, api.ExplainRequest{URL: "/users", Headers: []string{"x-key: users-value"}}))
		text := seen.String()
		if strings.Contains(text, "users") || !strings.Contains(text, "orders.all") || strings.Contains(text, "orders-value") != seesValue {
			t.Errorf("the team reads:\n%s", text)
		}
		wantRefusal(t, errorOf(c.Doctor(ctx)), http.StatusForbidden, "teams may not")
	}

	// A placeholder of another team's value must not resolve in this team's file.
	hidden, _, err := m.reader.WithTeam("users").Document(ctx, "", false)
	if err != nil {
		t.Fatal(err)
	}
	stolen := bytes.ReplaceAll(hidden, []byte("users"), []byte("orders"))
	wantRefusal(t, errorOf(m.orders.Apply(ctx, stolen, api.ApplyOptions{})), http.StatusUnprocessableEntity, "hidden")
	mustApply(t, m.users, hidden, api.ApplyOptions{})
}

func TestOneTeamCannotEndAnothersTrial(t *testing.T) {
	t.Parallel()
	m, ctx := startTeams(t), t.Context()
	onTrial := api.ApplyOptions{Prune: true, Trial: &api.TrialOptions{Steps: "5%,25%", For: time.Hour}}
	wantRefusal(t, errorOf(m.orders.Apply(ctx, fileOfTeam("orders", "v"), onTrial)), http.StatusUnprocessableEntity, "up to 1h")
	onTrial.Trial.For = 0
	mustApply(t, m.orders, fileOfTeam("orders", "v"), onTrial)

	_, err := m.users.Apply(ctx, fileOfTeam("users", "v"), onTrial)
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusConflict || p.Type != api.TypeTrialRunning {
		t.Errorf("a second trial: got %v", err)
	}
	wantRefusal(t, errorOf(m.users.StopTrial(ctx)), http.StatusForbidden, "does not belong")
	wantRefusal(t, errorOf(m.users.PromoteTrial(ctx)), http.StatusForbidden, "does not belong")
	wantRefusal(t, errorOf(m.users.GrowTrial(ctx, "")), http.StatusForbidden, "does not belong")
	changed := mustApply(t, m.users, fileOfTeam("users", "v"), api.ApplyOptions{Prune: true})
	if _, err := m.users.Undo(ctx, changed.ID, api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	if all, err := m.users.Trials(ctx); err != nil || all.Running != nil || !all.Busy {
		t.Errorf("the other team sees %+v, %v", all, err)
	}
	if _, err := m.orders.PromoteTrial(ctx); err != nil {
		t.Fatal(err)
	}
	if history, err := m.orders.History(ctx); err != nil || history[0].Team != "orders" || len(history) != 3 {
		t.Errorf("the history after the promotion: got %+v, %v", history, err)
	}
}

func TestATeamsTrialSelectsOnlyRequestsInItsAreas(t *testing.T) {
	t.Parallel()
	m, ctx := startTeams(t), t.Context()
	const limited = `
limits: [{name: %[1]s.l, rate: 1000/s, key: [route]}]
routes: [{name: %[1]s.x, match: [{path: /%[1]s/x}], limits: [%[1]s.l], respond: {status: 200}}]`
	mustApply(t, m.users, fmt.Appendf(nil, limited, "users"), api.ApplyOptions{})
	begun := mustApply(t, m.orders, fmt.Appendf(nil, limited, "orders"), api.ApplyOptions{Trial: &api.TrialOptions{Steps: "0%"}})
	status, err := m.ops.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for team, c := range map[string]*api.Client{"orders": m.orders, "users": m.users} {
		r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+status.Listen.HTTP+"/"+team+"/x", nil)
		r.Header.Set("X-Meshgw-Preview", begun.Trial.Preview)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		poll.Within(t, time.Minute, "the request is listed", func() error {
			list, err := c.Requests(ctx, api.RequestFilter{}, false)
			if err != nil || len(list.Requests) != 1 || list.Requests[0].OnTrial != (team == "orders") {
				return fmt.Errorf("team %s has %+v: %w", team, list.Requests, err)
			}
			return nil
		})
	}
}
