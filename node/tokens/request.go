package tokens

import (
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// The errors in this file do not quote names or IDs, because users paste tokens in their place.

// maxName lets the name of a rule, a subject and an address fit into the 256 bytes that other states have for a caller.
const maxName = 64

// The roles of all teams, as the lists of roles have them.
const (
	anyTeam     = api.RoleTeamPrefix + "NAME"
	anyTeamRead = api.RoleTeamReadPrefix + "NAME"
)

var (
	// tokenRoles are the roles that a stored token can have.
	tokenRoles = []string{
		api.RoleRead, api.RoleWrite, api.RoleSource, api.RolePurge, api.RoleTenants, anyTeam, anyTeamRead,
	}

	// ruleRoles are the roles that a rule can give. If several rules match, the earliest role counts.
	ruleRoles = []string{api.RoleWrite, anyTeam, api.RoleRead, anyTeamRead}

	// reservedNames are what the admin port calls the callers without a token.
	reservedNames = []string{"local", "other-account", "anybody", "probe", "page", "unknown"}
)

// listedAs returns the entry that the lists of roles have for a role.
func listedAs(role string) string {
	if team, _ := admincalls.TeamOfRole(role); team != "" {
		return strings.TrimSuffix(role, team) + "NAME"
	}
	return role
}

func invalid(field string, err error) *api.Problem {
	return api.NewProblem(http.StatusUnprocessableEntity, "%s: %v", field, err)
}

// newRecord checks what tokens and rules have in common.
func newRecord(ask api.AdminTokenRequest, roles []string, by api.Caller, now time.Time) (*record, error) {
	if err := checkName(ask.Name); err != nil {
		return nil, invalid("name", err)
	}
	if !slices.Contains(roles, listedAs(ask.Role)) {
		return nil, invalid("role", fmt.Errorf("expected one of %s", strings.Join(roles, ", ")))
	}
	expires, err := parseExpiry(ask.Expires, now)
	if err != nil {
		return nil, invalid("expires", err)
	}
	return &record{
		Name:      ask.Name,
		Role:      ask.Role,
		CreatedBy: by.Name,
		CreatorID: by.TokenID,
		CreatedAt: now.UTC(),
		Expires:   expires,
	}, nil
}

func checkName(name string) error {
	const apiKeyPrefix, joinTokenPrefix = "mgw_", "mgw1-"
	for _, prefix := range []string{api.AdminTokenPrefix, apiKeyPrefix, joinTokenPrefix} {
		if strings.HasPrefix(name, prefix) {
			return errors.New("this looks like a token or key: 'meshgw token list' shows the names")
		}
	}
	if !routetable.IsName(name) || len(name) > maxName {
		const format = "expected up to %d letters, digits, dots, dashes and underscores, with a letter or digit first"
		return fmt.Errorf(format, maxName)
	}
	if slices.Contains(reservedNames, name) {
		return fmt.Errorf("%s is reserved for callers without a token", name)
	}
	return nil
}

// parseExpiry returns seconds since 1970, or zero for "never".
func parseExpiry(text string, now time.Time) (int64, error) {
	if text == "never" {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		at, err = time.Parse(time.DateOnly, text)
	}
	if err != nil {
		lasts, err := values.ParseDuration(text)
		if err != nil {
			return 0, errors.New("expected a duration such as 90d, a date such as 2030-01-31, " +
				"a time such as 2030-01-31T12:00:00Z, or never")
		}
		at = now.Add(lasts)
	}
	if at.Unix() <= now.Unix() {
		return 0, errors.New("this time has passed: to end a token now, revoke it")
	}
	if at.UTC().Year() > 9999 {
		return 0, errors.New("expected a time before the year 10000, or never")
	}
	return at.Unix(), nil
}

// checkTrust returns trust with sorted values, so that equal rules compare equal.
func checkTrust(trust api.AdminTrust) (*api.AdminTrust, error) {
	issuer, err := checkIssuer(trust.Issuer)
	if err != nil {
		return nil, invalid("issuer", err)
	}
	if strings.TrimSpace(trust.Audience) == "" {
		return nil, invalid("audience", errors.New("without one, the rule would accept tokens for other services"))
	}
	if trust.Require, err = checkClaims(trust.Require); err != nil {
		return nil, invalid("require", err)
	}
	if err := checkOwner(issuer.Hostname(), trust.Require); err != nil {
		return nil, invalid("require", err)
	}
	if trust.IssuerCA != "" {
		if trust.IssuerCA, err = checkCA(issuer, trust.IssuerCA); err != nil {
			return nil, invalid("issuer_ca", err)
		}
	}
	return &trust, nil
}

func checkIssuer(issuer string) (u *url.URL, err error) {
	u, err = url.Parse(issuer)
	if err != nil || u.Host == "" || u.User != nil {
		return nil, errors.New("expected the URL in the claim iss, such as https://id.example.com")
	}
	report := func(_, format string, args ...any) { err = fmt.Errorf(format, args...) }
	loginspec.Provider{Issuer: issuer}.Validate(report)
	if err == nil && u.Scheme != "https" && !settings.Loopback(net.JoinHostPort(u.Hostname(), "80")) {
		err = errors.New("expected an https:// URL, because anybody on the network could replace the keys")
	}
	return u, err
}

func checkClaims(required map[string][]string) (map[string][]string, error) {
	if len(required) == 0 {
		return nil, errors.New("a rule needs at least one claim, or it would admit every user of the provider")
	}
	sorted := map[string][]string{}
	isBlank := func(text string) bool { return strings.TrimSpace(text) == "" }
	for _, claim := range slices.Sorted(maps.Keys(required)) {
		accepted := required[claim]
		if isBlank(claim) {
			return nil, errors.New("a claim has no name")
		}
		if len(accepted) == 0 || slices.ContainsFunc(accepted, isBlank) {
			return nil, fmt.Errorf("the claim %.100q has an empty value", claim)
		}
		sorted[claim] = slices.Compact(slices.Sorted(slices.Values(accepted)))
	}
	return sorted, nil
}

// publicIssuer is an issuer from which anybody can get a token for any audience.
type publicIssuer struct {
	ownerClaims     []string // the claims whose values a stranger cannot have
	subjectPrefixes []string // the forms of the claim sub that begin with such a value
}

// publicIssuers has the public issuers by host. GitHub's job_workflow_ref is not among the claims, because any
// repository can call a public workflow.
var publicIssuers = map[string]publicIssuer{
	"token.actions.githubusercontent.com": {
		ownerClaims: []string{
			"repository_id", "repository_owner_id", "enterprise_id",
			"repository", "repository_owner", "enterprise", "workflow_ref",
		},
		subjectPrefixes: []string{"repo:", "repository_id:", "repository_owner:", "repository_owner_id:"},
	},
	"gitlab.com": {
		ownerClaims: []string{
			"project_id", "namespace_id", "job_project_id", "job_namespace_id",
			"project_path", "namespace_path", "job_project_path", "job_namespace_path",
		},
		subjectPrefixes: []string{"project_path:", "project_id:"},
	},
}

// checkOwner rejects a rule for a public issuer that the pipelines of strangers would match.
func checkOwner(host string, required map[string][]string) error {
	issuer, isPublic := publicIssuers[strings.ToLower(host)]
	if !isPublic || slices.ContainsFunc(issuer.ownerClaims, func(claim string) bool { return required[claim] != nil }) {
		return nil
	}
	lacksOwner := func(subject string) bool {
		begins := func(prefix string) bool { return strings.HasPrefix(subject, prefix) }
		return !slices.ContainsFunc(issuer.subjectPrefixes, begins)
	}
	if required["sub"] != nil && !slices.ContainsFunc(required["sub"], lacksOwner) {
		return nil
	}
	const format = "anybody can get a token from %s, so this rule would admit strangers: also require %s or %s"
	return fmt.Errorf(format, host, issuer.ownerClaims[0], issuer.ownerClaims[1])
}

// checkCA returns only the certificates in text, so that a private key in the same file is never stored.
func checkCA(issuer *url.URL, text string) (string, error) {
	if issuer.Scheme != "https" {
		return "", errors.New("a CA needs an https:// issuer")
	}
	certificates, err := pemfile.Certificates("the CA", func(string) ([]byte, error) { return []byte(text), nil })
	var encoded []byte
	for _, c := range certificates {
		encoded = append(encoded, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(encoded), err
}
