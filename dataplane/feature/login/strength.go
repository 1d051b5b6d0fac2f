package login

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/auth"
)

// The parameters of a login pass through the browser, where the user can remove them. This file therefore checks that
// the provider's answer has the strength and freshness that they ask for (OpenID Connect Core, section 3.1.3.7).

// demand is a claim that must have one of some values, because a parameter has asked for them.
type demand struct {
	parameter, claim string
	values           []string
}

// demandsOf returns what the parameters acr_values and claims ask of the ID token.
func demandsOf(parameters map[string]string) (all []demand) {
	// IdentityServer takes hints about the login page in acr_values. They are not levels, and no token repeats them.
	isHint := func(value string) bool {
		return strings.HasPrefix(value, "idp:") || strings.HasPrefix(value, "tenant:")
	}
	if levels := slices.DeleteFunc(strings.Fields(parameters["acr_values"]), isHint); len(levels) > 0 {
		all = append(all, demand{"acr_values", "acr", levels})
	}
	var request struct {
		IDToken map[string]json.RawMessage `json:"id_token"`
	}
	_ = json.Unmarshal([]byte(parameters["claims"]), &request) // a malformed request asks the provider for nothing
	for _, claim := range slices.Sorted(maps.Keys(request.IDToken)) {
		asked, _ := auth.ParseClaims(request.IDToken[claim]) // null asks for the claim with any value
		values := slices.Concat(asked["value"], asked["values"])
		if len(values) > 0 && (claim == "acr" || slices.Contains(asked["essential"], "true")) {
			all = append(all, demand{"claims", claim, values})
		}
	}
	return all
}

// unmetDemand returns the first demand of the route that c does not meet, or nil.
func (m *method) unmetDemand(c claims) *demand {
	for i := range m.demands {
		d := &m.demands[i]
		if !slices.ContainsFunc(c[d.claim], func(value string) bool { return slices.Contains(d.values, value) }) {
			return d
		}
	}
	return nil
}

// checkStrength checks that the user has authenticated in the way that the route has asked for.
func (m *method) checkStrength(idToken claims) error {
	d := m.unmetDemand(idToken)
	if d == nil {
		return nil
	}
	const format = "the parameter %s asks for %q, but the claim %s of the ID token is %.200q"
	return answerError{
		status: http.StatusForbidden,
		reason: fmt.Sprintf(
			format,
			d.parameter,
			strings.Join(d.values, " "),
			d.claim,
			strings.Join(idToken[d.claim], " "),
		),
	}
}

// parametersToSend adds max_age=0 to prompt=login. Both mean the same, but only max_age obliges the provider to say
// when the user has authenticated.
func parametersToSend(parameters map[string]string) map[string]string {
	if !slices.Contains(strings.Fields(parameters["prompt"]), "login") {
		return parameters
	}
	parameters = maps.Clone(parameters)
	parameters["max_age"] = "0"
	return parameters
}

// checkFreshness checks that an ID token was issued for this attempt, and that the user has authenticated as recently
// as the route has asked for.
func (m *method) checkFreshness(idToken claims, a attempt) error {
	if idToken.first("nonce") != a.Nonce {
		return errors.New("the nonce of the ID token is not that of this login")
	}
	maxAge, hasMaxAge := number(m.parameters["max_age"])
	authenticated, hasTime := number(idToken.first("auth_time"))
	begun := time.UnixMilli(a.End).Add(-attemptLifetime)
	switch {
	case !hasMaxAge:
	case !hasTime:
		return errors.New(
			"the ID token lacks the claim auth_time, which the parameters max_age and prompt=login require",
		)
	case authenticated+maxAge < float64(begun.Add(-auth.Leeway).Unix()):
		return answerError{
			status: http.StatusForbidden,
			reason: "the user's last authentication at the provider is older than max_age or prompt=login allows",
		}
	}
	return nil
}

func number(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}
