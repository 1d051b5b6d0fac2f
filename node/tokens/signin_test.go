package tokens_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/oidctest"
)

type (
	claims   = map[string]any
	required = map[string][]string
)

func (r *replica) trust(name, role string, issuer *oidctest.Issuer, require required) api.AdminToken {
	r.t.Helper()
	trust := api.AdminTrust{Issuer: issuer.URL, IssuerCA: issuer.CA, Audience: "meshgw", Require: require}
	change, err := r.Trust(api.AdminRuleRequest{Name: name, Role: role, Expires: "never", Trust: trust}, operator)
	if err != nil {
		r.t.Fatal(err)
	}
	return change.Tokens[0]
}

func TestARuleOnTheRepositoryIDAcceptsBothFormsOfTheSubject(t *testing.T) {
	r, github := newReplica(t), oidctest.StartIssuer(t)
	rule := r.trust("deploy", api.RoleWrite, github, required{"repository_id": {"4711"}, "ref": {"refs/heads/main", "refs/heads/hotfix"}})
	job := func(subject, id, ref string) string {
		return github.Sign(claims{"sub": subject, "repository": "acme/orders", "repository_id": id, "ref": ref})
	}
	for _, subject := range []string{"repo:acme/orders:ref:refs/heads/main", "repo:acme@1/orders@4711:ref:refs/heads/main"} {
		who, _ := r.answers(subject, job(subject, "4711", "refs/heads/main"), http.StatusOK)
		if want := (api.Caller{Name: "deploy:" + subject, Role: api.RoleWrite, TokenID: rule.ID}); who != want {
			t.Errorf("got %+v, want %+v", who, want)
		}
	}
	r.answers("the other branch", job("s", "4711", "refs/heads/hotfix"), http.StatusOK)
	r.answers("a longer branch", job("s", "4711", "refs/heads/main2"), http.StatusForbidden)
	_, why := r.answers("a new repository with the old name", job("s", "9999", "refs/heads/main"), http.StatusForbidden)
	if !strings.Contains(why, "repository_id=9999") || strings.Contains(why, "4711") {
		t.Errorf("got %q, want the token's claims and not the rule's", why)
	}
}

func TestOnlyShortLivedAccessTokensOfTheIssuerSignIn(t *testing.T) {
	t.Parallel()
	r, issuer, stranger := newReplica(t), oidctest.StartIssuer(t), oidctest.StartIssuer(t)
	r.trust("staff", api.RoleRead, issuer, required{"email": {"ann@example.com"}})
	with := func(name string, value any) claims {
		all := claims{"sub": "ann", "email": "ann@example.com"}
		all[name] = value
		return all
	}
	valid := issuer.Sign(with("typ", "Bearer"))
	r.answers("a valid token", valid, http.StatusOK)
	r.answers("an unverified address", issuer.Sign(with("email_verified", false)), http.StatusForbidden)
	for what, token := range map[string]string{
		"another audience":  issuer.Sign(with("aud", "shop")),
		"an expired token":  issuer.Sign(with("exp", time.Now().Add(-time.Hour).Unix())),
		"25 hours left":     issuer.Sign(with("exp", time.Now().Add(25*time.Hour).Unix())),
		"an ID token":       issuer.Sign(with("typ", "ID")),
		"no subject":        issuer.Sign(with("sub", nil)),
		"another issuer":    stranger.Sign(with("typ", "Bearer")),
		"another key":       stranger.Sign(with("iss", issuer.URL)),
		"no signature":      valid[:strings.LastIndexByte(valid, '.')+1],
		"half of the token": valid[:len(valid)/2],
	} {
		r.answers(what, token, http.StatusUnauthorized)
		if !r.Recognizes("Bearer " + token) {
			t.Errorf("%s would be ignored", what)
		}
	}
}

func TestTheStrongestActiveRuleCountsAndARepeatedRuleChangesNothing(t *testing.T) {
	r, issuer := newReplica(t), oidctest.StartIssuer(t)
	r.trust("all", api.RoleRead, issuer, required{"groups": {"/staff"}})
	first := r.trust("oncall", api.RoleWrite, issuer, required{"groups": {"/oncall", "/sre"}})
	if again := r.trust("oncall", api.RoleWrite, issuer, required{"groups": {"/sre", "/oncall"}}); again.ID != first.ID {
		t.Errorf("the repeated rule has the ID %s, want %s", again.ID, first.ID)
	}
	token := issuer.Sign(claims{"sub": "ann", "groups": []string{"/staff", "/oncall"}})
	for _, rule := range []string{"oncall", "all"} {
		if who, _ := r.answers(rule, token, http.StatusOK); who.Name != rule+":ann" {
			t.Errorf("got %+v, want the rule %s", who, rule)
		}
		r.revoke(rule, "")
	}
	r.answers("without rules", token, http.StatusUnauthorized)
}

func TestAMemberOfSeveralTeamsActsForTheTeamThatItNames(t *testing.T) {
	r, issuer := newReplica(t), oidctest.StartIssuer(t)
	roles := map[string]string{"orders": "team:orders", "billing": "team:billing", "search": "team-read:search"}
	for team, role := range roles {
		r.trust(team, role, issuer, required{"groups": {team}})
	}
	r.trust("users", "team:users", issuer, required{"groups": {"users"}})
	token := issuer.Sign(claims{"sub": "ann", "groups": []string{"orders", "billing", "search"}})
	for team, want := range roles {
		if who, p := r.Identify(token, team); p != nil || who.Role != want {
			t.Errorf("for team %s: got %+v and %v, want the role %s", team, who, p, want)
		}
	}
	if who, _ := r.Identify(token, "users"); who.Role == "team:users" {
		t.Error("the caller got the role of a team that it only named")
	}
}

func TestANewKeyIsFetchedAndKnownKeysOutlastAnOutageAndARouteChange(t *testing.T) {
	t.Parallel()
	r, issuer := newReplica(t), oidctest.StartIssuer(t)
	r.trust("ci", api.RoleWrite, issuer, required{"project_id": {"7"}})
	job := claims{"sub": "project_path:acme/orders:ref_type:branch:ref:main", "project_id": "7"}
	r.answers("the first key", issuer.Sign(job), http.StatusOK)
	issuer.RotateKey()
	r.answers("the second key", issuer.Sign(job), http.StatusOK)
	issuer.Stop()
	r.keys.Retain()
	r.answers("during the outage", issuer.Sign(job), http.StatusOK)
}

func TestAnIssuerThatCannotBeVerifiedGets503(t *testing.T) {
	r, issuer := newReplica(t), oidctest.StartIssuer(t)
	issuer.CA = ""
	r.trust("ci", api.RoleWrite, issuer, required{"sub": {"job"}})
	r.answers("without the CA", issuer.Sign(claims{"sub": "job"}), http.StatusServiceUnavailable)
}

func TestRulesThatWouldAdmitStrangersAreRefused(t *testing.T) {
	const github, own = "https://token.actions.githubusercontent.com", "https://id.example.com"
	r := newReplica(t)
	groups := required{"groups": {"ops"}}
	for _, c := range []struct {
		trust api.AdminTrust
		want  string // empty if the rule is valid
	}{
		{api.AdminTrust{Issuer: own, Require: groups}, "audience:"},
		{api.AdminTrust{Issuer: own, Audience: "a"}, "at least one claim"},
		{api.AdminTrust{Issuer: own, Audience: "a", Require: required{"groups": {"ops", ""}}}, "empty value"},
		{api.AdminTrust{Issuer: "http://id.example.com", Audience: "a", Require: groups}, "https://"},
		{api.AdminTrust{Issuer: own + "/.well-known/openid-configuration", Audience: "a", Require: groups}, "discovery"},
		{api.AdminTrust{Issuer: own, Audience: "a", Require: groups, IssuerCA: "text"}, "issuer_ca:"},
		{api.AdminTrust{Issuer: github, Audience: "a", Require: required{"ref": {"refs/heads/main"}}}, "strangers"},
		{api.AdminTrust{Issuer: github, Audience: "a", Require: required{"sub": {"environment:prod"}}}, "strangers"},
		{api.AdminTrust{Issuer: "https://gitlab.com", Audience: "a", Require: required{"ref": {"main"}}}, "strangers"},
		{api.AdminTrust{Issuer: github, Audience: "a", Require: required{"repository_id": {"4711"}}}, ""},
		{api.AdminTrust{Issuer: "https://gitlab.com", Audience: "a", Require: required{"project_id": {"7"}}}, ""},
		{api.AdminTrust{Issuer: "http://127.0.0.1:8080/realms/staff", Audience: "a", Require: groups}, ""},
	} {
		_, err := r.Trust(api.AdminRuleRequest{Name: "ci", Role: api.RoleWrite, Expires: "never", Trust: c.trust}, operator)
		if c.want != "" {
			wantProblem(t, err, http.StatusUnprocessableEntity, c.want)
		} else if err != nil {
			t.Errorf("%+v: %v", c.trust, err)
		}
	}
}
