//go:build sso

package keycloak

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// password is that of every user, client and one-time code generator.
const password = "only-for-these-tests"

// shortLifetime is how long the access tokens of the client short last.
const shortLifetime = 2 * time.Second

type object = map[string]any

// realm is a new realm of a running Keycloak, whose certificate comes from a private CA.
type realm struct {
	server, name, issuer string
	ca                   *pki.Identity
	caFile               string
}

func startKeycloak(t *testing.T) *realm {
	t.Helper()
	home := os.Getenv("KEYCLOAK")
	if home == "" {
		t.Fatal("KEYCLOAK is not set: run make test-keycloak")
	}
	port := rig.FreePort(t)
	r := &realm{server: fmt.Sprint("https://127.0.0.1:", port), name: rand.Text(), ca: pki.NewCA(t, "company")}
	r.issuer = r.server + "/realms/" + r.name
	r.caFile = write(t, "ca.pem", r.ca.CertPEM())
	cmd := exec.Command(filepath.Join(home, "bin", "kc.sh"), "start", "--optimized", "--cache=local", "--hostname-strict=false",
		"--http-host=127.0.0.1", fmt.Sprint("--https-port=", port), "--https-trust-store-file="+r.caFile, "--https-trust-store-type=PEM")
	cert, key := r.serverCertificate(t)
	cmd.Args = append(cmd.Args, "--https-certificate-file="+cert, "--https-certificate-key-file="+key)
	cmd.Env = append(os.Environ(), "KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD="+password,
		"JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1") // the optimizing compiler only slows so short a run down
	process := nodetest.Run(t, "keycloak", cmd)
	t.Cleanup(func() { // Java would survive if kc.sh were only killed
		if err := process.Stop(2 * time.Minute); process.Running() {
			t.Errorf("stop Keycloak: %v", err)
		}
	})
	poll.Within(t, 10*time.Minute, "Keycloak has started", func() error {
		if !process.Running() {
			t.Fatalf("Keycloak has exited:\n%s", process.Log())
		}
		response, err := r.browser(t).Get(r.server + "/realms/master")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return nil
	})
	return r
}

// serverCertificate returns the files of a new certificate for the loopback address.
func (r *realm) serverCertificate(t *testing.T) (cert, key string) {
	t.Helper()
	id := r.ca.Sign(&x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	})
	return write(t, "cert.pem", id.CertPEM()), write(t, "key.pem", id.KeyPEM())
}

// fill creates the realm. Its refresh tokens can be used only once. ann is in the group /staff and in one organization,
// bob is in /partners/acme/staff and in two organizations, and eve is in nothing.
func (r *realm) fill(t *testing.T, gateway, logoutReceiver string) {
	t.Helper()
	user := func(name string, roles []string, groups ...string) object {
		otp := object{
			"type": "otp", "secretData": `{"value": "` + password + `"}`,
			"credentialData": `{"subType": "totp", "digits": 6, "period": 30, "counter": 0, "algorithm": "HmacSHA1"}`,
		}
		return object{
			"id": r.name + name, "username": name, "firstName": name, "lastName": name, "email": name + "@example.com", "emailVerified": true,
			"enabled": true, "groups": groups, "realmRoles": append(roles, "offline_access"),
			"credentials": []object{{"type": "password", "value": password}, otp},
		}
	}
	mapper := func(kind string, config object) object {
		config["access.token.claim"], config["introspection.token.claim"] = "true", "true"
		return object{"name": kind, "protocol": "openid-connect", "protocolMapper": kind, "config": config}
	}
	client := func(id string, attributes object) object {
		all := object{"post.logout.redirect.uris": gateway + "/bye", "backchannel.logout.session.required": "true"}
		maps.Copy(all, attributes)
		return object{
			"clientId": id, "secret": password, "redirectUris": []string{gateway + "/.meshgw/callback"}, "attributes": all,
			"directAccessGrantsEnabled": true, "implicitFlowEnabled": true, "serviceAccountsEnabled": true,
			"protocolMappers": []object{
				mapper("oidc-audience-mapper", object{"included.client.audience": id}),
				mapper("oidc-group-membership-mapper", object{"claim.name": "groups", "full.path": "true", "id.token.claim": "true"}),
				mapper("oidc-organization-membership-mapper", object{
					"claim.name": "organization_ids", "addOrganizationId": "true", "multivalued": "true", "jsonType.label": "JSON",
				}),
			},
		}
	}
	plain := client("plain", nil)
	delete(plain, "protocolMappers")
	r.administer(t, http.MethodPost, "", object{
		"realm": r.name, "enabled": true, "revokeRefreshToken": true, "otpPolicyCodeReusable": true, "otpPolicyType": "totp",
		"otpPolicyAlgorithm": "HmacSHA1", "otpPolicyDigits": 6, "otpPolicyPeriod": 30, "otpPolicyLookAheadWindow": 1, "organizationsEnabled": true,
		"attributes": object{"acr.loa.map": `{"silver": 1, "gold": 2}`},
		"roles":      object{"realm": []object{{"name": "accountant"}}},
		"groups": []object{
			{"name": "staff"},
			{"name": "partners", "subGroups": []object{{"name": "acme", "subGroups": []object{{"name": "staff"}}}}},
		},
		"users": []object{user("ann", []string{"accountant"}, "/staff"), user("bob", nil, "/partners/acme/staff"), user("eve", nil)},
		"clients": []object{
			plain,
			client("wiki", object{"backchannel.logout.url": gateway + "/.meshgw/backchannel"}),
			client("short", object{"access.token.lifespan": fmt.Sprint(shortLifetime.Seconds())}),
			client("light", object{"client.use.lightweight.access.token.enabled": "true"}),
			client("bound", object{"tls.client.certificate.bound.access.tokens": "true"}),
			client("odd", object{
				"user.info.response.signature.alg": "RS256", "access.token.header.type.rfc9068": "true", "backchannel.logout.url": logoutReceiver,
				"exclude.session.state.from.auth.response": "true", "exclude.issuer.from.auth.response": "true",
			}),
		},
	})
	t.Cleanup(func() { r.administer(t, http.MethodDelete, r.name, nil) })
	for name, members := range map[string][]string{"acme": {"ann", "bob"}, "globex": {"bob"}} {
		id := r.create(t, "/organizations", object{"name": name, "alias": name, "enabled": true, "domains": []object{{"name": name + ".test"}}})
		for _, member := range members {
			r.create(t, "/organizations/"+id+"/members", r.name+member)
		}
	}
	r.addStepUp(t)
}

// addStepUp makes the login page ask for a password at the level silver, and also for a one-time code at gold.
func (r *realm) addStepUp(t *testing.T) {
	t.Helper()
	flow := func(alias string) string {
		return r.create(t, "/authentication/flows", object{"alias": alias, "providerId": "basic-flow", "topLevel": alias == "step-up"})
	}
	priority := 0
	add := func(parent, requirement string, step object) string {
		priority++
		maps.Copy(step, object{"parentFlow": parent, "requirement": requirement, "priority": priority})
		return r.create(t, "/authentication/executions", step)
	}
	top := flow("step-up")
	forms := flow("levels")
	add(top, "ALTERNATIVE", object{"authenticator": "auth-cookie"})
	add(top, "ALTERNATIVE", object{"authenticatorFlow": true, "flowId": forms})
	for i, form := range []string{"auth-username-password-form", "auth-otp-form"} {
		level := flow(form)
		add(forms, "CONDITIONAL", object{"authenticatorFlow": true, "flowId": level})
		condition := add(level, "REQUIRED", object{"authenticator": "conditional-level-of-authentication"})
		r.create(t, "/authentication/executions/"+condition+"/config", object{
			"alias": form, "config": object{"loa-condition-level": fmt.Sprint(i + 1), "loa-max-age": "3600"},
		})
		add(level, "REQUIRED", object{"authenticator": form})
	}
	r.administer(t, http.MethodPut, r.name, object{"browserFlow": "step-up"})
}

// create adds an object to the realm, and returns its ID.
func (r *realm) create(t *testing.T, collection string, body any) string {
	t.Helper()
	return path.Base(r.administer(t, http.MethodPost, r.name+collection, body).header.Get("Location"))
}

// administer calls the admin API. target is relative to the list of realms.
func (r *realm) administer(t *testing.T, method, target string, body any) page {
	t.Helper()
	b := r.browser(t)
	login := url.Values{"grant_type": {"password"}, "client_id": {"admin-cli"}, "username": {"admin"}, "password": {password}}
	token := b.post(r.server+"/realms/master/protocol/openid-connect/token", login).field("access_token")
	data, err := json.Marshal(body)
	check(t, err)
	got := b.send(method, r.server+path.Join("/admin/realms", target), string(data), "Content-Type", "application/json", "Authorization", "Bearer "+token)
	if got.status/100 != 2 {
		t.Fatalf("%s %s: %d %s", method, target, got.status, got.body)
	}
	return got
}

func (r *realm) endpoint(name string) string { return r.issuer + "/protocol/openid-connect/" + name }

func (r *realm) tlsConfig(certificates []tls.Certificate) *tls.Config {
	return &tls.Config{RootCAs: r.ca.Pool(), Certificates: certificates}
}

func write(t *testing.T, name string, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(file, content, 0o600))
	return file
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
