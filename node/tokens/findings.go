package tokens

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// expiryWarning is how long before an expiry the doctor reports it.
const expiryWarning = 14 * 24 * time.Hour

// findings reports the names that lose their access soon, and the issuers whose keys cannot be fetched.
func (s *Store) findings() []api.Finding {
	now := s.cfg.Now()
	var unreachable []string
	for _, issuer := range issuersOf(s.activeRules(now)) {
		if err := s.cfg.Keys.IssuerError(issuer); err != nil {
			const format = "the keys of %s, at which callers of the admin API sign in, cannot be fetched: %v"
			unreachable = append(unreachable, fmt.Sprintf(format, issuer.URL, err))
		}
	}
	const checkRules = "meshgw token list # then check the issuer's URL and CA, and that the nodes can reach it"
	const renew = "meshgw token list # then create a successor with the same name, or revoke the token"
	return append(
		doctor.Each("admin_token_expiring", s.expiring(now), renew),
		doctor.Each("admin_issuer_failing", unreachable, checkRules)...,
	)
}

// expiring describes the tokens that expire soon. It leaves out a token that has a successor with the same name,
// because that token is being rotated.
func (s *Store) expiring(now time.Time) (texts []string) {
	active := s.matching(func(t token) bool { return t.isActive(now) })
	endsSoon := func(t token) bool { return t.expires != 0 && t.expires <= now.Add(expiryWarning).Unix() }
	hasSuccessor := map[string]bool{}
	for _, t := range active {
		hasSuccessor[t.Name] = hasSuccessor[t.Name] || !endsSoon(t)
	}
	for _, t := range active {
		if hasSuccessor[t.Name] {
			continue
		}
		kind := "token"
		if t.Trust != nil {
			kind = "rule"
		}
		at := time.Unix(t.expires, 0).UTC().Format(time.RFC3339)
		texts = append(texts, fmt.Sprintf("the admin %s %s with the ID %s expires at %s", kind, t.Name, t.id(), at))
	}
	return texts
}
