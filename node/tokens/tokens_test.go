package tokens_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/tokens"
)

const day = 24 * time.Hour

var operator = api.Caller{Name: "local@127.0.0.1", Role: api.RoleWrite}

// replica is the Store of one node. It exchanges entries only when a test says so.
type replica struct {
	*tokens.Store
	t      *testing.T
	dir    *datadir.Dir
	keys   *keystore.Store
	ahead  time.Duration // how far its clock is ahead
	tooOld error         // what CheckUpgraded returns
}

func newReplica(t *testing.T) *replica {
	t.Helper()
	r := &replica{t: t}
	var err error
	if r.dir, err = datadir.Open(t.TempDir(), zerolog.Nop()); err != nil {
		t.Fatal(err)
	}
	r.keys = keystore.New(r.dir, func(netip.AddrPort) bool { return false }, zerolog.Nop())
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.keys.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait(); r.dir.Close() })
	r.restart()
	return r
}

// restart forgets all that is not on disk.
func (r *replica) restart() {
	r.t.Helper()
	r.Store = tokens.New(tokens.Config{
		Now:           func() time.Time { return time.Now().Add(r.ahead) },
		Log:           zerolog.Nop(),
		Keys:          r.keys,
		CheckUpgraded: func(string) error { return r.tooOld },
	})
	if err := r.File.Open(saved.Node{Dir: r.dir, List: r.dir.List, Log: zerolog.Nop()}); err != nil {
		r.t.Fatal(err)
	}
}

func (r *replica) create(name, expires string, by api.Caller) tokens.Change {
	r.t.Helper()
	change, err := r.Create(api.AdminTokenRequest{Name: name, Role: api.RoleWrite, Expires: expires}, by)
	if err != nil {
		r.t.Fatal(err)
	}
	return change
}

func (r *replica) revoke(name, id string) tokens.Change {
	r.t.Helper()
	change, err := r.Revoke(api.AdminTokenRevocation{Name: name, ID: id}, operator)
	if err != nil {
		r.t.Fatal(err)
	}
	return change
}

func (r *replica) expire(name, expires string) error {
	_, err := r.Expire(api.AdminTokenExpiry{Name: name, Expires: expires}, operator)
	return err
}

func (r *replica) merge(snapshot []byte) {
	r.t.Helper()
	if err := r.Merge(snapshot); err != nil {
		r.t.Fatal(err)
	}
}

// answers checks the status that a token gets, and returns the caller or the reason.
func (r *replica) answers(what, token string, want int) (api.Caller, string) {
	r.t.Helper()
	who, p := r.Identify(token, "")
	if p == nil {
		p = &api.Problem{Status: http.StatusOK}
	}
	if p.Status != want {
		r.t.Errorf("%s: got %d %s, want %d", what, p.Status, p.Detail, want)
	}
	return who, p.Detail
}

func wantProblem(t *testing.T, err error, status int, text string) {
	t.Helper()
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != status || !strings.Contains(p.Detail, text) {
		t.Errorf("got the error %v, want %d with %q", err, status, text)
	}
}

func TestATokenWorksAtAnotherNodeThatHasOnlyItsHash(t *testing.T) {
	a, b := newReplica(t), newReplica(t)
	created := a.create("ci", "90d", operator)
	b.merge(a.Snapshot())
	who, _ := b.answers("the token", created.Secret, http.StatusOK)
	if want := (api.Caller{Name: "ci", Role: api.RoleWrite, TokenID: created.Tokens[0].ID}); who != want {
		t.Errorf("got %+v, want %+v", who, want)
	}
	if strings.Contains(string(b.Snapshot()), strings.TrimPrefix(created.Secret, api.AdminTokenPrefix)) {
		t.Error("the state has the token's text")
	}
	b.answers("a cut token", created.Secret[:40], http.StatusUnauthorized)
	b.ahead = 90*day + time.Second
	b.answers("after its expiry", created.Secret, http.StatusUnauthorized)
}

func TestARefusedTokenStaysRevokedAfterACrashAndAnOldCopy(t *testing.T) {
	a, b := newReplica(t), newReplica(t)
	old, other := a.create("ci", "never", operator), a.create("ci", "never", operator)
	before := a.Snapshot()
	b.merge(before)
	b.File.Flush()
	a.revoke("ci", old.Tokens[0].ID)
	b.merge(a.Snapshot())
	b.answers("after the revocation", old.Secret, http.StatusUnauthorized)
	b.restart()
	b.merge(before)
	b.answers("after a restart", old.Secret, http.StatusUnauthorized)
	b.answers("the other token with the name", other.Secret, http.StatusOK)
}

func TestTheEarliestExpiryWinsAndCannotBeExtended(t *testing.T) {
	a, b := newReplica(t), newReplica(t)
	created := a.create("ci", "never", operator)
	b.merge(a.Snapshot())
	if err := errors.Join(a.expire("ci", "1d"), b.expire("ci", "9d")); err != nil {
		t.Fatal(err)
	}
	b.merge(a.Snapshot())
	wantProblem(t, b.expire("ci", "2d"), http.StatusUnprocessableEntity, "only be shortened")
	wantProblem(t, b.expire("ci", "never"), http.StatusUnprocessableEntity, "only be shortened")
	b.answers("before the expiry", created.Secret, http.StatusOK)
	b.ahead = day + time.Second
	b.answers("after the earlier expiry", created.Secret, http.StatusUnauthorized)
}

func TestEndedTokensLeaveTheListAfter30DaysAndStayInvalid(t *testing.T) {
	r := newReplica(t)
	revoked := r.create("revoked", "never", operator)
	before := r.Snapshot()
	r.create("expired", "1d", operator)
	r.revoke("revoked", "")
	for _, step := range []struct {
		ahead  time.Duration
		listed int
	}{{29 * day, 3}, {32 * day, 2}} {
		r.ahead = step.ahead
		r.create("new", "never", operator)
		if got := r.List(); len(got) != step.listed {
			t.Errorf("after %v: got %+v, want %d tokens", step.ahead, got, step.listed)
		}
	}
	r.merge(before)
	r.answers("the revoked token", revoked.Secret, http.StatusUnauthorized)
}

func TestARevocationListsTheTokensThatTheTokenHasCreated(t *testing.T) {
	r := newReplica(t)
	by := func(c tokens.Change) api.Caller { return api.Caller{TokenID: c.Tokens[0].ID} }
	child := r.create("child", "never", by(r.create("leaked", "never", operator)))
	r.create("grandchild", "never", by(child))
	r.create("unrelated", "never", operator)
	var names []string
	for _, token := range r.revoke("leaked", "").Descendants {
		names = append(names, token.Name)
	}
	if want := []string{"child", "grandchild"}; !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
	r.answers("the child", child.Secret, http.StatusOK)
}

func TestBadRequestsChangeNothingAndQuoteNoToken(t *testing.T) {
	r := newReplica(t)
	secret := r.create("ci", "never", operator).Secret
	for ask, want := range map[api.AdminTokenRequest]string{
		{Name: "a b", Role: "read", Expires: "1d"}:       "name:",
		{Name: "local", Role: "read", Expires: "1d"}:     "reserved",
		{Name: secret, Role: "read", Expires: "1d"}:      "looks like a token",
		{Name: "a", Role: "admin", Expires: "1d"}:        "role:",
		{Name: "ci", Role: "read", Expires: "1d"}:        "already has the role write",
		{Name: "a", Role: "read"}:                        "expires:",
		{Name: "a", Role: "read", Expires: "2001-01-01"}: "has passed",
	} {
		_, err := r.Create(ask, operator)
		wantProblem(t, err, http.StatusUnprocessableEntity, want)
		if strings.Contains(fmt.Sprint(err), secret) {
			t.Errorf("the error %v has the token", err)
		}
	}
	_, err := r.Revoke(api.AdminTokenRevocation{Name: "ci", ID: "00000000"}, operator)
	wantProblem(t, err, http.StatusNotFound, "name and ID")
	if got := r.List(); len(got) != 1 || got[0].State != api.AdminTokenActive {
		t.Errorf("got %+v, want one active token", got)
	}
}

func TestRevokingWorksWhenNothingCanBeAdded(t *testing.T) {
	r := newReplica(t)
	created := r.create("ci", "never", operator)
	ask := api.AdminTokenRequest{Name: "more", Role: api.RoleRead, Expires: "never"}
	var others []byte
	for i := range 4999 {
		others = append(others, r.Values().PrepareSet(time.Now(), fmt.Sprintf("t/%064x", i), []byte(`{"name":"x","role":"read"}`))...)
	}
	r.merge(others)
	_, err := r.Create(ask, operator)
	wantProblem(t, err, http.StatusConflict, "maximum of 5000")

	r.tooOld = api.NewProblem(http.StatusConflict, "upgrade first")
	r.revoke("ci", "")
	r.answers("the revoked token", created.Secret, http.StatusUnauthorized)
	_, err = r.Create(ask, operator)
	wantProblem(t, err, http.StatusConflict, "upgrade first")
}

func TestTheDoctorWarnsOfATokenThatExpiresWithoutASuccessor(t *testing.T) {
	r := newReplica(t)
	r.create("ci", "20d", operator)
	wantFindings := func(when string, want int) {
		t.Helper()
		if got := r.Part().Findings(); len(got) != want {
			t.Errorf("%s: got %+v, want %d findings", when, got, want)
		}
	}
	wantFindings("20 days before", 0)
	r.ahead = 7 * day
	wantFindings("13 days before", 1)
	r.create("ci", "90d", operator)
	wantFindings("with a successor", 0)
}
