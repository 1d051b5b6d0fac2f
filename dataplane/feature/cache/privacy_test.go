package cache_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func tenants() string {
	tenant := func(name string) string {
		return fmt.Sprintf(`{"name": %q, "identify": {"api_key_sha256": ["%x"]}}`, name, sha256.Sum256([]byte("key-of-"+name)))
	}
	return `"tenants": [` + tenant("ann") + ", " + tenant("bob") + "], "
}

const (
	withAPIKey = `"auth": [{"api_key": {"header": "x-key"}}], `
	withLogin  = `"auth": [{"login": {"issuer": "https://id.example.com", "client_id": "shop", "anyone": true}}], `
)

func TestAuthenticatedRequestsShareOnlyWhatIsPublicOrTheirOwn(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) { with("Cache-Control: "+r.URL.RawQuery)(w, r) })
	const ann, bob = "X-Key: key-of-ann", "X-Key: key-of-bob"
	g.publish(tenants() + `"routes": [{"name": "shop", ` + withAPIKey + plain + `}]`)
	g.expect("fwd=miss", "/?public,max-age=60", ann)
	g.expect("hit", "/?public,max-age=60", bob)
	equal(t, "status without a key", g.send("GET", "/?public,max-age=60").status, 401)
	g.expect("fwd=miss", "/?max-age=60", ann)
	g.expect("fwd=miss", "/?max-age=60", ann)

	g.publish(tenants() + `"routes": [{"name": "shop", ` + withAPIKey + `"upstream": "a", "cache": {"per": ["tenant"], "default_ttl": "1m"}}]`)
	g.expect("fwd=miss", "/", ann)
	g.expect("fwd=miss", "/", bob)
	g.expect("hit", "/", ann)
}

func TestDefaultTTLNeedsPerForRequestsWithCookies(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"default_ttl": "1m"}`, with())
	g.expect("fwd=miss; stored", "/")
	g.expect("fwd=miss", "/", "Cookie: session=1")
	g.expect("fwd=miss", "/", "Cookie: session=1")
	g.expect("hit", "/")

	g.route(`"upstream": "a", "cache": {"default_ttl": "1m", "per": ["cookie:session"]}`)
	g.expect("fwd=miss", "/", "Cookie: session=1")
	g.expect("hit", "/", "Cookie: theme=dark; session=1")
	g.expect("fwd=miss", "/", "Cookie: session=1; session=2")
}

func TestALifetimeAloneDoesNotShareTheResponseToARequestWithCookies(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) { with(r.Header["Respond-With"]...)(w, r) })
	const ann, bob = "Cookie: session=ann", "Cookie: session=bob"
	const file = oneMinute + "|Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT"
	for i, c := range []struct{ headers, forAnn, forOthers string }{
		{oneMinute + "|Content-Type: text/html", "fwd=miss", "fwd=miss"},
		{oneMinute + "|Content-Type: application/json", "fwd=miss", "fwd=miss"},
		{oneMinute + `|Content-Type: text/javascript|ETag: "1"`, "fwd=miss", "fwd=miss"},
		{file + "|Content-Type: image/png", "fwd=miss", "fwd=miss"},
		{"Expires: Fri, 01 Jan 2100 00:00:00 GMT", "fwd=miss", "fwd=miss"},
		{oneMinute + "|Vary: Cookie", "hit", "fwd=miss"},
		{file + "|Vary: Cookie|Content-Type: text/javascript", "hit", "fwd=miss"},
		{file + "|Content-Type: Text/CSS ; charset=utf-8", "hit", "hit"},
		{file + "|Content-Type: application/javascript", "hit", "hit"},
		{file + "|Content-Type: font/woff2", "hit", "hit"},
		{"Cache-Control: public, max-age=60", "hit", "hit"},
		{"Cache-Control: s-maxage=60", "hit", "hit"},
	} {
		var lines []string
		for line := range strings.SplitSeq(c.headers, "|") {
			lines = append(lines, "Respond-With: "+line)
		}
		path := fmt.Sprint("/", i)
		g.expect("fwd=miss", path, append(lines, ann)...)
		g.expect(c.forAnn, path, append(lines, ann)...)
		g.expect(c.forOthers, path, append(lines, bob)...)
		g.expect(c.forOthers, path, lines...)
	}
}

func TestARequestWithCookiesNeitherGetsNorEvictsThePageOfAGuest(t *testing.T) {
	g := start(t, plain, with("Cache-Control: max-age=60, stale-while-revalidate=60"))
	const ann = "Cookie: session=ann"
	g.expect("fwd=miss; stored", "/")
	g.expect("fwd=miss", "/", ann)
	g.expect("fwd=miss", "/", ann, "Cache-Control: no-cache")
	g.expect("hit", "/")
	g.skip(90 * time.Second)
	g.expect("fwd=miss", "/", ann)
	g.expect("hit", "/")
}

func TestAResponseThatNamesAFileForAProxyIsNotStored(t *testing.T) {
	g := start(t, plain, with(oneMinute, "X-Accel-Redirect: /_protected/a.txt"))
	g.expect("fwd=miss", "/")
	g.expect("fwd=miss", "/")
}

func TestThePartsOfAnAuthenticatedGatherAreNotShared(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, "%q", r.Header.Get("X-Key"))
	})
	for _, per := range []string{``, `"header:language"`} {
		g.publish(tenants() + `"routes": [{"name": "shop", "upstream": "a", "cache": {"per": [` + per + `]}},
			{"name": "all", "match": [{"path": "/all"}], ` + withAPIKey + `"gather": [{"name": "me", "path": "/me"}]}]`)
		for _, key := range []string{"key-of-ann", "key-of-bob"} {
			if a := g.send("GET", "/all", "X-Key: "+key, "Language: en"); !strings.Contains(a.body, key) {
				t.Errorf("per %s: %s got %s", per, key, a.body)
			}
		}
		equal(t, "the part without a key", g.send("GET", "/me", "Language: en").body, `""`)
	}
}

func TestPublicWithoutALifetimeDoesNotShareAResponse(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"stale_on_error": "1h"}`, personalService)
	get := func(user, directives string, lines ...string) answer {
		return g.send("GET", "/?"+directives, append(lines, "Authorization: "+user, "Real-User: "+user, "Respond-With: Cache-Control: "+directives)...)
	}
	for directives, status := range map[string]int{"public,max-age=0": 500, "public,max-age=0,stale-if-error=60": 200} {
		get("ann", directives)
		equal(t, "status after "+directives, get("bob", directives, "Fail: yes").status, status)
	}
}

func TestTheIdentityHeadersOfATrustedProxyAreCredentials(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	const ann, bob = "Ssl-Client-Subject-Dn: CN=ann", "Ssl-Client-Subject-Dn: CN=bob"
	g.expect("fwd=miss", "/", ann)
	g.expect("fwd=miss", "/", bob)

	g.route(`"upstream": "a", "cache": {"per": ["header:language"]}`)
	g.expect("fwd=miss", "/", ann, "Language: en")
	g.expect("fwd=miss", "/", bob, "Language: en")
	g.expect("hit", "/", ann, "Language: en")
}

func TestAClaimSeparatesTheUsersOfDifferentIssuers(t *testing.T) {
	g := start(t, withLogin+`"upstream": "a", "cache": {"per": ["claim:name"]}`, with(oneMinute))
	g.expect("fwd=miss", "/", "Claim-Name: ann", "Claim-Iss: one")
	g.expect("fwd=miss", "/", "Claim-Name: bob", "Claim-Iss: one")
	g.expect("fwd=miss", "/", "Claim-Name: ann", "Claim-Iss: two")
	g.expect("hit", "/", "Claim-Name: ann", "Claim-Iss: one")
	g.expect("fwd=miss", "/", "Claim-Iss: one", "Claim-Sub: without a name")
	g.expect("fwd=miss", "/", "Claim-Iss: one", "Claim-Sub: also without a name")
}

// The service names the user in each response, and takes the response's status and headers from the request. Its
// Last-Modified is the same for all users, so a cache that revalidates another user's response gets 304.
func personalService(w http.ResponseWriter, r *http.Request) {
	for _, line := range r.Header["Respond-With"] {
		name, value, _ := strings.Cut(line, ": ")
		w.Header().Add(name, value)
	}
	w.Header().Set("Content-Type", "text/plain")
	switch {
	case r.Header.Get("Fail") != "":
		w.WriteHeader(http.StatusInternalServerError)
	case r.Header.Get("If-Modified-Since") != "":
		w.WriteHeader(http.StatusNotModified)
	default:
		_, _ = fmt.Fprint(w, r.Header.Get("Real-User"))
	}
}

func TestNoUserGetsThePrivateResponseOfAnotherUser(t *testing.T) {
	g := start(t, plain, personalService)
	const varyByUser = "Vary: Cookie, Authorization, X-Key, Ssl-Client-Subject-Dn, Claim-Sub"
	round, shared := 0, 0
	tryRoute := func(t *rapid.T) {
		round++
		credential := rapid.SampledFrom([]string{"X-Key: key-of-", "Authorization: Bearer ", "Cookie: session=", "Ssl-Client-Subject-Dn: CN=", "Claim-Sub: "}).Draw(t, "credential")
		per := rapid.SampledFrom([]string{``, `"tenant"`, `"header:authorization"`, `"header:language"`, `"cookie:session"`, `"claim:sub"`, `"tenant", "header:language"`}).Draw(t, "per")
		auth := map[string]string{"X-Key: key-of-": withAPIKey, "Claim-Sub: ": withLogin}[credential]
		g.publish(fmt.Sprintf(`%s"routes": [{"name": "r%d", %s"upstream": "a", "cache": {"default_ttl": "1m", "stale_on_error": "1h", "per": [%s]}}]`, tenants(), round, auth, per))

		directives := rapid.SliceOfN(rapid.SampledFrom([]string{
			"max-age=60", "max-age=60", "max-age=0", "no-cache", "must-revalidate", "stale-while-revalidate=600", "public", "s-maxage=60", "Private", `private="x"`, "no-store",
		}), 0, 3).Draw(t, "directives")
		headers := rapid.SliceOfN(rapid.SampledFrom([]string{
			"Last-Modified: Wed, 01 Jan 2020 00:00:00 GMT", "Set-Cookie: a=b", varyByUser, "Vary: Language", "Vary: *",
		}), 0, 2).Draw(t, "headers")
		says := func(words ...string) bool {
			return slices.ContainsFunc(slices.Concat(directives, headers), func(s string) bool { return slices.Contains(words, s) })
		}
		// This is the service's permission, which is derived without the cache's code.
		mayShare := says("public", "s-maxage=60") &&
			!says("Private", `private="x"`, "no-store", "Set-Cookie: a=b", "Vary: *", varyByUser)

		for range 8 {
			user := rapid.SampledFrom([]string{"ann", "bob", "guest"}).Draw(t, "user")
			lines := rapid.SliceOfN(rapid.SampledFrom([]string{"Language: en", "Language: en", "Cookie: theme=dark", "Cache-Control: max-age=0", "Fail: yes"}), 0, 2).Draw(t, "lines")
			if user != "guest" {
				lines = append(lines, credential+user)
			}
			for _, line := range append(headers, "Cache-Control: "+strings.Join(directives, ", ")) {
				lines = append(lines, "Respond-With: "+line)
			}
			g.skip(rapid.SampledFrom([]time.Duration{0, 0, 2 * time.Minute}).Draw(t, "pause"))
			a := g.send("GET", "/", append(lines, "Real-User: "+user)...)
			switch {
			case a.status == 0:
				t.Fatal(a.body)
			case a.status != 200, a.body == user, a.body == "guest":
			case mayShare:
				shared++
			default:
				t.Fatalf("%s got the response of %s, with Cache-Status %q", user, a.body, a.header.Get("Cache-Status"))
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		for range 10 { // under -short there are only 20 checks, and few routes and responses allow sharing
			tryRoute(t)
		}
	})
	if shared == 0 {
		t.Error("no response was ever shared, so the test has not exercised the cache")
	}
}
