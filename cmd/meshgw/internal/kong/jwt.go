package kong

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/internal/objectname"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
)

// jwtSecret is a credential of the plugin jwt.
type jwtSecret struct {
	common    `yaml:",inline"`
	Key       string        `yaml:"key"` // the value of the claim that selects the credential
	Secret    string        `yaml:"secret"`
	Algorithm string        `yaml:"algorithm"`
	PublicKey string        `yaml:"rsa_public_key"` // Kong ignores it for a shared secret
	Consumer  reference     `yaml:"consumer"`
	Rest      unknownFields `yaml:",inline"`

	owner *consumer
}

func (s *jwtSecret) algorithm() string { return cmp.Or(s.Algorithm, "HS256") }

// jwtConfig is the configuration of the plugin jwt.
type jwtConfig struct {
	KeyClaim      string   `yaml:"key_claim_name"`
	IsBase64      bool     `yaml:"secret_is_base64"`
	Headers       []string `yaml:"header_names"`
	Parameters    []string `yaml:"uri_param_names"`
	Cookies       []string `yaml:"cookie_names"`
	Verified      []string `yaml:"claims_to_verify"`
	MaxExpiration float64  `yaml:"maximum_expiration"`
	OnPreflight   bool     `yaml:"run_on_preflight"`
	Anonymous     string
	Rest          unknownFields `yaml:",inline"`
}

// jwt converts the authentication by JWT, if all credentials in the file have the same shared secret. The secret itself
// is in neither the result nor the notes.
func (i *importer) jwt(a *action, p *plugin) error {
	c := jwtConfig{KeyClaim: "iss", Headers: []string{"authorization"}, Parameters: []string{"jwt"}, OnPreflight: true}
	if err := i.read(p, &c); err != nil {
		return err
	}
	if err := cmp.Or(i.rejectUnknown(c.Rest, advice{"realm": ""}), c.check(), i.checkOneSecret()); err != nil {
		return err
	}
	first := i.doc.jwtSecrets[0]
	name := objectname.Names{}.Take("jwt-" + first.owner.title())
	i.noteJWT(i.noteObject(a, p), &c, name)
	a.keyClaim = c.KeyClaim
	method := &routetable.JWT{Secret: "secret:" + name, Algorithms: []string{first.algorithm()}}
	a.to.Auth = []routetable.Auth{{JWT: method}}
	a.to.RequestHeaders = &routetable.HeaderOps{Remove: identityFields()}
	hasOtherOwner := func(s *jwtSecret) bool { return s.owner != first.owner }
	if slices.ContainsFunc(i.doc.jwtSecrets, hasOtherOwner) || first.owner.Username == "" {
		a.to.RequestHeaders.Remove = append(a.to.RequestHeaders.Remove, "x-consumer-username")
		i.note(
			i.noteObject(a, p),
			"jwt: services do not get x-consumer-username; they can read the claim %s of the token",
			c.KeyClaim,
		)
	} else {
		a.to.RequestHeaders.Set = map[string]string{"x-consumer-username": first.owner.Username}
	}
	return nil
}

// withoutKeyHint describes a route that accepts more tokens than Kong does. The importer leaves that choice to the user.
const withoutKeyHint = "to accept every token that is signed with the secret, run meshgw secret put NAME FILE --jwt, " +
	"and use auth: [{jwt: {secret: secret:NAME, algorithms: [HS256]}}]"

// check returns an error if the route would accept tokens that Kong rejects, or no tokens at all.
func (c *jwtConfig) check() error {
	switch {
	case !slices.ContainsFunc(c.Headers, func(name string) bool { return strings.EqualFold(name, "authorization") }):
		return errors.New("it accepts no token in the header Authorization, but meshgw accepts tokens only there")
	case c.MaxExpiration > 0:
		return errors.New("maximum_expiration is not supported")
	case c.KeyClaim == "" || c.KeyClaim == "kid":
		return errors.New(
			"its key_claim_name is not a claim of the token, so meshgw cannot check the key; " + withoutKeyHint,
		)
	}
	return nil
}

// checkOneSecret returns an error unless all JWT credentials of the file have the same secret and algorithm.
func (i *importer) checkOneSecret() error {
	all := i.doc.jwtSecrets
	if len(all) == 0 {
		return errors.New(
			"no consumer in the file has jwt_secrets; use auth: [{jwt: {jwks: FILE or URL, audience: NAME, algorithms: [RS256]}}], or secret in place of jwks",
		)
	}
	differsFromFirst := func(s *jwtSecret) bool {
		return s.Secret != all[0].Secret || s.algorithm() != all[0].algorithm()
	}
	for _, s := range all {
		_, isElsewhere := s.Rest[notInFile+"secret"]
		unknown := i.describeUnknown("", s.Rest, advice{notInFile + "secret": "", notInFile + "rsa_public_key": ""})
		switch {
		case !slices.Contains([]string{"HS256", "HS384", "HS512"}, s.algorithm()):
			return errors.New(
				"a consumer has a public key; put the keys in a key set, and use auth: [{jwt: {jwks: FILE or URL, audience: NAME, algorithms: [" + s.algorithm() + "]}}]",
			)
		case len(unknown) > 0:
			return errors.New("in jwt_secrets, " + strings.Join(unknown, ", ") + renderHint)
		case s.Secret == "" && !isElsewhere:
			return errors.New("one of the jwt_secrets lacks its secret, which Kong would generate")
		case s.Key == "":
			return errors.New(
				"one of the jwt_secrets lacks its key, which Kong would generate: add the key that your tokens have, and import again; " + withoutKeyHint,
			)
		case len(all) > 1 && (isElsewhere || differsFromFirst(s)):
			return errors.New(
				"the consumers have different secrets; for each of them, add {jwt: {secret: secret:NAME, issuer: KEY, algorithms: [HS256]}} to auth",
			)
		}
	}
	return nil
}

// noteJWT says how to store the secret under name, and what behaves differently.
func (i *importer) noteJWT(about string, c *jwtConfig, name string) {
	first := i.doc.jwtSecrets[0]
	flags := "--jwt"
	if c.IsBase64 {
		flags += " --base64"
	}
	i.note(
		"secret/"+name,
		"before you apply the routes, save the secret in the jwt_secrets of consumer %s as FILE, and run: meshgw secret put %s FILE %s",
		first.owner.title(),
		name,
		flags,
	)
	if weakness := auth.SharedSecret(first.Secret).Weakness(); weakness != "" && first.Secret != "" {
		i.note("secret/"+name, "%s", weakness)
	}
	if len(c.Parameters)+len(c.Cookies) > 0 || len(c.Headers) > 1 {
		i.note(
			about,
			"jwt: tokens are accepted only in the header Authorization, not in the query, cookies or other headers",
		)
	}
	if !slices.Contains(c.Verified, "exp") {
		i.note(about, "jwt: a token must have the claim exp, and is rejected once it has expired")
	}
	if c.Anonymous != "" {
		i.note(
			about,
			"jwt: requests without a token get 401 instead of becoming anonymous consumer %s; to accept them, remove auth",
			c.Anonymous,
		)
	}
	if !c.OnPreflight {
		i.note(
			about,
			"jwt: run_on_preflight is not supported: OPTIONS requests need a token, except preflight requests of a route with cors",
		)
	}
}

// limitTokens limits a route with the plugin jwt to the tokens of the consumers that Kong admits.
func (i *importer) limitTokens(a *action) {
	var keys []string
	for _, s := range i.doc.jwtSecrets {
		passesACL := a.acl == nil || i.allows[a.acl](s.owner)
		if passesACL && (!i.plugins.hasOwn(s.owner) || i.admits(a, s.owner)) {
			keys = append(keys, s.Key)
		}
	}
	switch method := a.to.Auth[0].JWT; {
	case len(keys) == 0:
		i.closeRoute(a, "it allows no consumer with a JWT secret")
	case len(i.doc.jwtSecrets) == 1 && a.keyClaim == "iss":
		method.Issuer = keys[0]
	default:
		method.Require = map[string][]string{a.keyClaim: keys}
	}
}
