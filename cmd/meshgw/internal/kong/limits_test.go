package kong_test

import (
	"slices"
	"testing"
)

// wantAccess checks what each consumer gets on the routes.
func (p planned) wantAccess(t *testing.T, routes []string, want map[string][]string) {
	t.Helper()
	for consumer, rates := range want {
		var got []string
		for _, route := range routes {
			got = append(got, p.access(consumer, route))
		}
		if !slices.Equal(got, rates) {
			t.Errorf("%s: got %q, want %q; the notes are %v", consumer, got, rates, p.notes)
		}
	}
}

func TestAnOverrideReplacesOnlyTheLimitOfAPluginThatEnforcesIt(t *testing.T) {
	p := readWithPlans(t, `
services:
- name: shop
  host: h
  routes:
  - name: enforced
    paths: [/enforced]
    plugins:
    - name: rate-limiting-advanced
      config: {limit: [5], window_size: [60], enforce_consumer_groups: true, consumer_groups: [plain, silver, gold, broken]}
  - {name: strict, paths: [/strict], plugins: [{name: rate-limiting-advanced, config: {limit: [1], window_size: [60]}}]}
  - {name: free, paths: [/free]}
plugins: [{name: key-auth}]
consumer_groups:
- {name: plain}
- {name: gold, plugins: [{name: rate-limiting-advanced, config: {limit: [10], window_size: [3600], window_type: sliding}}]}
- {name: silver}
- {name: unlisted, plugins: [{name: rate-limiting-advanced, config: {limit: [99], window_size: [60]}}]}
- {name: broken, plugins: [{name: rate-limiting-advanced, config: {limit: [$LIMIT], window_size: [60]}}]}
consumer_group_plugins: [{name: rate-limiting-advanced, consumer_group: silver, config: {limit: [7], window_size: [60]}}]
consumers:
- {username: none, keyauth_credentials: [{key: a}]}
- {username: gold, keyauth_credentials: [{key: b}], groups: [{name: gold}]}
- {username: both, keyauth_credentials: [{key: c}], groups: [{name: gold}, {name: silver}]}
- {username: plain, keyauth_credentials: [{key: d}], groups: [{name: gold}, {name: plain}]}
- {username: unlisted, keyauth_credentials: [{key: e}], groups: [{name: unlisted}]}
- {username: broken, keyauth_credentials: [{key: f}], groups: [{name: broken}]}
`)
	p.wantAccess(t, []string{"enforced", "strict", "free"}, map[string][]string{
		"none":     {"5/m:5", "1/m:1", ""},
		"gold":     {"10/h:10", "1/m:1", ""},
		"both":     {"7/m:7", "1/m:1", ""},
		"plain":    {"5/m:5", "1/m:1", ""},
		"unlisted": {"5/m:5", "1/m:1", ""},
		"broken":   {"rejected", "1/m:1", ""},
	})
	if !p.says("consumer_group/unlisted", "enforce_consumer_groups") || !p.says("consumer_group/broken", "403") {
		t.Errorf("a limit that does not apply has no note: %v", p.notes)
	}
}

const keyedShop = `
services: [{name: s, host: h, routes: [{name: r, paths: [/]}], plugins: [{name: key-auth}]}]
consumers:
- {username: ann, keyauth_credentials: [{key: a}]}
- {username: bob, keyauth_credentials: [{key: b}], groups: [{name: free}]}
`

func TestAConsumerWhoseLimitCannotBeConvertedLosesTheRoute(t *testing.T) {
	for _, limit := range []string{
		"name: rate-limiting-advanced, config: {limit: [2], window_size: [60], invented: true}",
		"name: rate-limiting-advanced, config: {limit: [2, 3], window_size: [60]}",
		"name: rate-limiting, config: {second: 9, month: $QUOTA}",
		"name: rate-limiting, config: {}",
	} {
		for owner, object := range map[string]string{"consumer: bob": "consumer/bob", "consumer_group: free": "consumer_group/free"} {
			p := readWithPlans(t, keyedShop+"plugins: [{name: rate-limiting, config: {minute: 50}}, {"+owner+", "+limit+"}]")
			p.wantAccess(t, []string{"r"}, map[string][]string{"ann": {"50/m:50"}, "bob": {"rejected"}})
			if !p.says(object, "gets 403 at route/r") {
				t.Errorf("%s, %s: no note gives the reason: %v", owner, limit, p.notes)
			}
		}
	}
}

func TestTheLimitOfAGroupThatIsDefinedElsewhereApplies(t *testing.T) {
	p := readWithPlans(t, keyedShop+"plugins: [{name: rate-limiting, consumer_group: free, config: {minute: 2}}]")
	p.wantAccess(t, []string{"r"}, map[string][]string{"ann": {""}, "bob": {"2/m:2"}})
}

func TestWithoutPlansALimitThatATenantCannotHaveCostsTheRoute(t *testing.T) {
	for limit, want := range map[string][]string{
		"consumer: bob, config: {minute: 2}":            nil, // the tenant has this limit
		"consumer: bob, config: {minute: 2, month: 10}": {"ann"},
		"consumer: bob, route: r, config: {minute: 2}":  {"ann"},
		"consumer_group: free, config: {minute: 2}":     {"ann"},
	} {
		i := read(t, keyedShop+"plugins: [{name: rate-limiting, "+limit+"}]")
		if got := i.routes["r"].Tenants; !slices.Equal(got, want) {
			t.Errorf("%s: got the tenants %q, want %q", limit, got, want)
		}
		hasHint := i.says("consumer/bob", "403", "--tenants") || i.says("consumer_group/free", "403", "--tenants")
		if hasHint != (want != nil) {
			t.Errorf("%s: got the notes %v", limit, i.notes)
		}
	}
}

func TestARouteThatWouldLoseALimitIsClosed(t *testing.T) {
	for limit, why := range map[string]string{
		"name: rate-limiting, config: {second: 9, month: $QUOTA}":                                            "month is not in the file",
		"name: rate-limiting-advanced, config: {limit: [1,2,3,4,5,6,7], window_size: [1, 2, 3, 4, 5, 6, 7]}": "more than 6 limits",
	} {
		if i := read(t, keyedShop+"plugins: [{"+limit+"}]"); !i.isClosed("r", why) {
			t.Errorf("%s: the route is open: %v", limit, i.notes)
		}
	}
}

func TestACompoundIdentifierCountsByOneOfItsParts(t *testing.T) {
	i := read(t, keyedShop+
		"plugins: [{name: rate-limiting-advanced, config: {limit: [2], window_size: [60], compound_identifier: [ip, service]}}]")
	if key := i.Limits[0].Key; !slices.Equal(key, []string{"client_ip"}) || !i.says("plugin/rate-limiting-advanced", "compound") {
		t.Errorf("got the key %q with the notes %v", key, i.notes)
	}
}
