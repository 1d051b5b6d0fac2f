package kong_test

import (
	"reflect"
	"regexp"
	"testing"
)

// fullDump has the fields that only a full dump lists between « and ».
const fullDump = `
services:
- name: shop
  host: pool
  «tls_sans: {dnsnames: null, uris: []}»
  routes: [{name: r, paths: [/]}]
upstreams: [{name: pool, targets: [{target: "10.0.0.1:80"«, failover: false»}]}]
plugins:
- {name: key-auth, config: {key_names: [apikey]«, principals: {directory: default, enabled: false, error_on_miss: true}»}}
- name: cors
  config:
    origins: ["https://shop.test"]
    «methods: [GET, HEAD, PUT, PATCH, POST, DELETE, OPTIONS, TRACE, CONNECT]»
    «private_network: false»
- name: rate-limiting-advanced
  config: {limit: [3], window_size: [60]«, enforce_consumer_groups: false, consumer_groups: null, compound_identifier: null»}
consumer_groups:
- name: pro
  plugins:
  - name: rate-limiting-advanced
    config: {limit: [9], window_size: [60]«, enforce_consumer_groups: false, throttling: {enabled: false, interval: 5}»}
consumers:
- {username: ann, keyauth_credentials: [{key: a}]}
- {username: bob, keyauth_credentials: [{key: b}], groups: [{name: pro}]}
`

func TestAFullDumpConvertsLikeItsShortForm(t *testing.T) {
	full := readWithPlans(t, regexp.MustCompile(`[«»]`).ReplaceAllString(fullDump, ""))
	short := readWithPlans(t, regexp.MustCompile(`«.*?»`).ReplaceAllString(fullDump, ""))
	if !reflect.DeepEqual(full.Spec, short.Spec) || !reflect.DeepEqual(full.notes, short.notes) {
		t.Errorf("got %+v with %v, want %+v with %v", full.Spec, full.notes, short.Spec, short.notes)
	}
	if ann, bob := full.access("ann", "r"), full.access("bob", "r"); ann != "3/m:3" || bob != "9/m:9" {
		t.Errorf("got the rates %q and %q", ann, bob)
	}
}

func TestPrincipalsThatMayBeEnabledCloseTheRoute(t *testing.T) {
	for _, principals := range []string{"{enabled: true}", "{enabled: $ON}", "{enabled: 'no'}", "true"} {
		i := read(t, "services: [{name: s, host: h, routes: [{name: r}]}]\n"+
			"plugins: [{name: key-auth, config: {principals: "+principals+"}}]")
		if !i.isClosed("r", "principals") {
			t.Errorf("%s: the route is open: %v", principals, i.notes)
		}
	}
}

func TestAListOfPluginsThatIsNotInTheFileClosesAllRoutes(t *testing.T) {
	i := read(t, "services: [{name: s, host: h, routes: [{name: r}]}]\nplugins: ${{ env \"DECK_PLUGINS\" }}")
	if !i.isClosed("r", "plugins is not in the file") {
		t.Errorf("the route is open: %v", i.notes)
	}
}
