//go:build sso

package sso

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

const (
	// clientSecret has characters that LemonLDAP::NG does not decode in the header Authorization.
	clientSecret = "q7+Zk/0w="

	tokenLifetime = 15 // seconds

	// organization is the claim org_id of the user at Glewlwyd.
	organization = "org-7"
)

type object = map[string]any

// A provider is a running OpenID Connect provider with the client wiki and one user.
type provider struct {
	issuer string
	scopes string // in YAML
	email  string // of the user

	// logIn and logOut are JavaScript statements that take the next step on the provider's pages.
	logIn, logOut string
	isLoggedOut   string // a JavaScript condition that holds on the last page of a logout

	removeUser func()
}

// fillIn defines a JavaScript function that enters text in a way that React notices too.
const fillIn = `const fillIn = (selector, text) => {
	const input = document.querySelector(selector);
	Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, "value").set.call(input, text);
	input.dispatchEvent(new Event("input", {bubbles: true}));
};`

func startGlewlwyd(t *testing.T, gateway string) provider {
	t.Helper()
	dir := t.TempDir()
	port := rig.FreePort(t)
	url := "http://127.0.0.1:" + strconv.Itoa(port)
	check(t, rig.Run("", "sqlite3", filepath.Join(dir, "db"), ".read /usr/share/dbconfig-common/data/glewlwyd/install/sqlite3"))
	// In Debian's package, the link config.json leads to the directory that contains this file.
	check(t, rig.Run("", "sh", "-ec", `cp -rL /usr/share/glewlwyd/webapp "$0"; cd "$0"
		if [ -d config.json ]; then mv config.json config; mv config/config.json .; fi`, filepath.Join(dir, "webapp")))
	config := write(t, dir, "glewlwyd.conf", fmt.Sprintf(`
port=%d
bind_address="127.0.0.1"
external_url=%q
login_url="login.html"
api_prefix="api"
log_mode="console"
log_level="INFO"
cookie_secure=0
session_key="GLEWLWYD2_SESSION_ID"
admin_scope="g_admin"
profile_scope="g_profile"
user_module_path="/usr/lib/glewlwyd/user"
client_module_path="/usr/lib/glewlwyd/client"
user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme"
plugin_module_path="/usr/lib/glewlwyd/plugin"
hash_algorithm="SHA512"
database={type="sqlite3"; path="%[3]s/db";}
static_files_path="%[3]s/webapp/"
static_files_mime_types=(
  {extension=".html"; mime_type="text/html";}, {extension=".css"; mime_type="text/css";},
  {extension=".js"; mime_type="application/javascript";}, {extension=".json"; mime_type="application/json";})
`, port, url, dir))
	nodetest.Run(t, "glewlwyd", exec.Command("glewlwyd", "--config-file="+config))
	awaitURL(t, url+"/config")

	jar, _ := cookiejar.New(nil)
	administer := func(method, path string, body any) {
		t.Helper()
		_, err := call(&http.Client{Jar: jar}, method, url+"/api"+path, toJSON(t, body))
		check(t, err)
	}
	private, public := newKeyPair(t)
	issuer := url + "/api/oidc"
	administer(http.MethodPost, "/auth/", object{"username": "admin", "password": "password"}) // the account of a new database
	administer(http.MethodPost, "/mod/plugin/", object{"module": "oidc", "name": "oidc", "display_name": "OpenID Connect", "enabled": true, "parameters": object{
		"iss": issuer, "jwt-type": "rsa", "jwt-key-size": "256", "key": private, "cert": public, "jwks-show": true,
		"code-duration": 600, "access-token-duration": tokenLifetime, "refresh-token-duration": 3600,
		"auth-type-code-enabled": true, "auth-type-refresh-enabled": true, "pkce-allowed": true, "email-claim": "mandatory",
		"session-management-allowed": true, "session-cookie-name": "GLEWLWYD2_OIDC_SID", "session-cookie-expiration": 3600,
		"additional-parameters":        []object{{"user-parameter": "name", "token-parameter": "org_id"}},
		"claims":                       []object{{"name": "org_id", "user-property": "name", "type": "string", "mandatory": true}},
		"front-channel-logout-allowed": true, "back-channel-logout-allowed": true,
	}})
	administer(http.MethodPost, "/client/", object{
		"client_id": "wiki", "name": "Wiki", "enabled": true, "confidential": true, "client_secret": clientSecret,
		"token_endpoint_auth_method": []string{"client_secret_post"}, "authorization_type": []string{"code", "refresh_token"},
		"redirect_uri": []string{gateway + "/.meshgw/callback"}, "scope": []string{"openid"},
	})
	administer(http.MethodPost, "/user/", object{
		"username": "ann", "name": organization, "password": "ann's password", "email": "ann@example.com", "enabled": true, "scope": []string{"openid", "g_profile"},
	})
	return provider{
		issuer: issuer, scopes: "[openid]", email: "ann@example.com",
		logIn: fillIn + `
			const button = (text) => [...document.querySelectorAll("button")].find((b) => b.innerText.includes(text));
			const password = document.querySelector("#password");
			if (password && password.value) document.querySelector("#loginbut").click();
			else if (password) { fillIn("#username", "ann"); fillIn("#password", "ann's password"); }
			else (button("Continue") ?? document.querySelector("input[type=checkbox]:not(:checked)") ?? button("Grant access"))?.click();`,
		// The page crashes if its button is clicked before it has loaded the session, and with it the client's name.
		logOut:      `if (/The client wiki wishes/i.test(document.body.innerText)) document.querySelector("button.btn-danger").click();`,
		isLoggedOut: shows("You are disconnected"),
		removeUser:  func() { administer(http.MethodDelete, "/user/ann", nil) },
	}
}

func startLemonLDAP(t *testing.T, gateway string) provider {
	t.Helper()
	dir := t.TempDir()
	port := strconv.Itoa(rig.FreePort(t))
	url := "http://127.0.0.1:" + port
	private, public := newKeyPair(t)
	storage := object{"Directory": dir, "LockDirectory": dir, "generateModule": "Lemonldap::NG::Common::Apache::Session::Generate::SHA256"}
	write(t, dir, "lmConf-1.json", toJSON(t, object{
		"cfgNum": 1, "cfgDate": 1, "portal": url + "/", "domain": "127.0.0.1", "cookieName": "lemonldap", "securedCookie": 0, "key": rand.Text(),
		"authentication": "Demo", "userDB": "Same", "passwordDB": "Null", "registerDB": "Null", "whatToTrace": "uid",
		"demoExportedVars": object{"cn": "cn", "mail": "mail", "uid": "uid"}, "locationRules": object{"127.0.0.1": object{"default": "accept"}},
		"globalStorage": "Apache::Session::File", "globalStorageOptions": storage,
		"persistentStorage": "Apache::Session::File", "persistentStorageOptions": storage,
		"localSessionStorage": "Cache::FileCache", "localSessionStorageOptions": object{"cache_root": dir, "namespace": "sessions"},
		"issuerDBOpenIDConnectActivation": 1, "oidcServiceMetaDataIssuer": url, "oidcServiceAllowAuthorizationCodeFlow": 1,
		"oidcServicePrivateKeySig": private, "oidcServicePublicKeySig": public, "oidcServiceKeyIdSig": "key",
		"oidcRPMetaDataExportedVars": object{"wiki": object{"email": "mail", "preferred_username": "uid"}},
		"oidcRPMetaDataOptions": object{"wiki": object{
			"oidcRPMetaDataOptionsClientID": "wiki", "oidcRPMetaDataOptionsClientSecret": clientSecret,
			"oidcRPMetaDataOptionsRedirectUris": gateway + "/.meshgw/callback", "oidcRPMetaDataOptionsIDTokenSignAlg": "RS256",
			"oidcRPMetaDataOptionsAccessTokenExpiration": tokenLifetime, "oidcRPMetaDataOptionsBypassConsent": 1, "oidcRPMetaDataOptionsAllowOffline": 1,
		}},
	}))
	settings := write(t, dir, "lemonldap-ng.ini", fmt.Sprintf(`[all]
logger = Lemonldap::NG::Common::Logger::Std
logLevel = notice
[configuration]
type = File
dirName = %s
[portal]
staticPrefix = /static
templateDir = /usr/share/lemonldap-ng/portal/templates
languages = en
`, dir))
	// The default server handles one connection at a time, so a browser's idle connection would block it.
	cmd := exec.Command("plackup", "--server", "Twiggy", "--listen", "127.0.0.1:"+port, "--env", "deployment", "testdata/lemonldap.psgi")
	cmd.Env = append(os.Environ(), "LLNG_DEFAULTCONFFILE="+settings)
	nodetest.Run(t, "lemonldap", cmd)
	awaitURL(t, url+"/.well-known/openid-configuration")
	return provider{
		issuer: url, scopes: "[email, profile, offline_access]", email: "dwho@badwolf.org",
		logIn: fillIn + `
			const password = document.querySelector("[name=password]");
			if (password && !password.value) { fillIn("[name=user]", "dwho"); fillIn("[name=password]", "dwho"); password.form.submit(); }`,
		logOut:      `if (!window.hasClicked) { window.hasClicked = true; document.querySelector("form button.btn-success")?.click(); }`,
		isLoggedOut: `document.querySelector("input[name=password]")`,
		removeUser: func() {
			_, err := call(http.DefaultClient, http.MethodPost, url+"/remove-user", "")
			check(t, err)
		},
	}
}

func awaitURL(t *testing.T, url string) {
	t.Helper()
	poll.Within(t, patience, "the provider has started", func() error {
		_, err := call(http.DefaultClient, http.MethodGet, url, "")
		return err
	})
}

// newKeyPair returns an RSA key and its public key in PEM.
func newKeyPair(t *testing.T) (private, public string) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	encoded, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	check(t, err)
	private = string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	return private, string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: encoded}))
}

// toJSON returns the empty string for nil.
func toJSON(t *testing.T, value any) string {
	t.Helper()
	if value == nil {
		return ""
	}
	data, err := json.Marshal(value)
	check(t, err)
	return string(data)
}

// write saves a file, and returns its path.
func write(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
