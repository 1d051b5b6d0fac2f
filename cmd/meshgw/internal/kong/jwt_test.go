package kong_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func readJWT(t *testing.T, plugins, consumers string) imported {
	t.Helper()
	return read(t, "services: [{name: s, host: h, routes: [{name: r, paths: [/r], plugins: ["+plugins+"]}]}]\nconsumers: ["+consumers+"]")
}

const annWithSecret = "{username: ann, acls: [{group: staff}], jwt_secrets: [{key: app, secret: s3cret}]}"

func TestAJWTPluginWithOneSecretIsConvertedWithoutTheSecret(t *testing.T) {
	t.Parallel()
	i := readJWT(t, "{name: jwt}, {name: rate-limiting, config: {second: 5}}", annWithSecret)
	want := []routetable.Auth{{JWT: &routetable.JWT{Secret: "secret:jwt-ann", Issuer: "app", Algorithms: []string{"HS256"}}}}
	if got := i.routes["r"]; !reflect.DeepEqual(got.Auth, want) || got.Respond != nil || i.Limits[0].Key[0] != "claim:iss" {
		t.Errorf("got the route %+v and the limits %+v", got, i.Limits)
	}
	if !i.says("secret/jwt-ann", "meshgw secret put jwt-ann FILE --jwt") || !i.says("secret/jwt-ann", "shorter than") {
		t.Errorf("the notes lack the command or the warning: %v", i.notes)
	}
	file, err := routefile.EncodeYAML(i.Spec)
	if all := fmt.Sprint(string(file), i.notes); err != nil || strings.Contains(all, "s3cret") {
		t.Errorf("got %v, and an output that must not have the secret:\n%s", err, all)
	}
}

func TestAnACLSelectsAmongTheConsumersOfOneSecret(t *testing.T) {
	t.Parallel()
	i := readJWT(t, "{name: jwt}, {name: acl, config: {allow: [staff]}}", annWithSecret+", {username: bob, jwt_secrets: [{key: other, secret: s3cret}]}")
	if got := i.routes["r"].Auth; len(got) != 1 || !reflect.DeepEqual(got[0].JWT.Require, map[string][]string{"iss": {"app"}}) {
		t.Errorf("got %+v, want only the issuer app", got)
	}
}

func TestOtherJWTPluginsCloseTheRoute(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ plugins, consumers, why string }{
		{"{name: jwt}", annWithSecret + ", {username: bob, jwt_secrets: [{key: b, secret: other}]}", "different secrets"},
		{"{name: jwt}", "{username: bob, jwt_secrets: [{key: b, secret: x, algorithm: RS256, rsa_public_key: k}]}", "public key"},
		{"{name: jwt}", "{username: bob, jwt_secrets: [{key: b}]}", "Kong would generate"},
		{"{name: jwt}", "{username: bob, jwt_secrets: [{secret: s3cret}]}", "add the key that your tokens have"},
		{"{name: jwt, config: {key_claim_name: kid}}", annWithSecret, "cannot check the key"},
		{"{name: jwt, config: {maximum_expiration: 60}}", annWithSecret, "maximum_expiration"},
		{"{name: jwt, config: {header_names: [x-token]}}", annWithSecret, "Authorization"},
		{"{name: jwt}, {name: acl, config: {deny: [staff]}}", annWithSecret, "allows no consumer"},
		{"{name: jwt}", "{username: bob, plugins: [{name: request-termination}], jwt_secrets: [{key: b, secret: x}]}", "allows no consumer"},
	} {
		if i := readJWT(t, c.plugins, c.consumers); !i.isClosed("r", c.why) {
			t.Errorf("%s with %s: got %v, want a closed route because of %q", c.plugins, c.consumers, i.notes, c.why)
		}
	}
}
