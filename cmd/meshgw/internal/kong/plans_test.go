package kong_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/kong"
	"github.com/meshgw/meshgw/routetable"
)

// planned is the result of an import with plans.
type planned struct {
	imported
	table *routetable.Table
}

func readWithPlans(t *testing.T, doc string) planned {
	t.Helper()
	spec, notes, err := kong.Import([]byte("_format_version: \"3.0\"\n"+doc), kong.Options{Plans: true})
	if err != nil {
		t.Fatal(err)
	}
	withoutTenants := *spec
	withoutTenants.Tenants = nil
	table, problems := routetable.Compile(&withoutTenants)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	i := imported{spec, map[string]routetable.Route{}, notes}
	for _, r := range spec.Routes {
		i.routes[r.Name] = r
	}
	return planned{i, table}
}

// limitsOf returns the limits that can reject a consumer on a route. isAdmitted is false if the route rejects its plan.
func (p planned) limitsOf(consumer, route string) (limits []*routetable.CompiledLimit, isAdmitted bool) {
	n := slices.IndexFunc(p.Tenants, func(t routetable.Tenant) bool { return t.Name == consumer })
	stored, _ := routetable.NewStoredTenant(consumer, "1", p.Tenants[n].Plan, "")
	for _, l := range p.table.Limits() {
		if own := l.For(&stored); slices.Contains(p.routes[route].Limits, l.Name) && own.Burst < 1e9 {
			limits = append(limits, own)
		}
	}
	return limits, p.table.CompiledRoute(route).AdmitsTenant(&stored)
}

// access describes what a consumer gets on a route: "rejected", or its rates with their bursts.
func (p planned) access(consumer, route string) string {
	limits, isAdmitted := p.limitsOf(consumer, route)
	if !isAdmitted {
		return "rejected"
	}
	var rates []string
	for _, l := range limits {
		rates = append(rates, fmt.Sprintf("%s:%d", l.Spec.Rate, l.Burst))
	}
	slices.Sort(rates)
	return strings.Join(rates, " ")
}

const tiers = `
services:
- name: shop
  host: h
  plugins: [{name: rate-limiting, config: {minute: 5}}]
  routes: [{name: list, paths: [/list]}, {name: export, paths: [/export], plugins: [{name: acl, config: {allow: [paid]}}]}]
- {name: search, host: h, routes: [{name: search, paths: [/search]}]}
plugins:
- {name: key-auth}
- {name: rate-limiting, consumer: special, route: export, config: {hour: 7}}
consumer_groups:
- {name: pro, plugins: [{name: rate-limiting, config: {minute: 100, month: 1000}}]}
- {name: basic, plugins: [{name: rate-limiting, config: {minute: 20}}]}
consumers:
- {username: plain, keyauth_credentials: [{key: a}]}
- {username: pro, keyauth_credentials: [{key: b}], groups: [{name: pro}], acls: [{group: paid}]}
- {username: pro2, keyauth_credentials: [{key: c}], groups: [{name: pro}], acls: [{group: paid}, {group: unused}]}
- {username: special, keyauth_credentials: [{key: d}], groups: [{name: pro}], acls: [{group: paid}]}
- {username: both, keyauth_credentials: [{key: e}], groups: [{name: pro}, {name: basic}]}
- {username: own, keyauth_credentials: [{key: f}], groups: [{name: pro}], plugins: [{name: rate-limiting, config: {minute: 9}}]}
- {username: blocked, keyauth_credentials: [{key: g}], plugins: [{name: request-termination}]}
`

func TestEachConsumerKeepsItsRoutesAndRates(t *testing.T) {
	p := readWithPlans(t, tiers)
	const pro = "100/m:100 1000/month:1000"
	for consumer, want := range map[string][]string{
		"plain":   {"5/m:5", "rejected", ""},
		"pro":     {pro, pro, pro},
		"pro2":    {pro, pro, pro},
		"special": {pro, "7/h:7", pro},
		"both":    {"20/m:20", "rejected", "20/m:20"},
		"own":     {"9/m:9", "rejected", "9/m:9"},
		"blocked": {"rejected", "rejected", "rejected"},
	} {
		got := []string{p.access(consumer, "list"), p.access(consumer, "export"), p.access(consumer, "search")}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", consumer, got, want)
		}
	}
	if first, second := p.Tenants[1].Plan, p.Tenants[2].Plan; first != "paid-pro" || second != first {
		t.Errorf("got the plans %s and %s, want paid-pro for both", first, second)
	}
	if !p.says("consumer_group/pro", "also in the group basic") {
		t.Errorf("no note mentions the two groups: %v", p.notes)
	}
}

func TestTheLimitOfAGroupCountsAllRoutesTogether(t *testing.T) {
	p := readWithPlans(t, tiers)
	list, _ := p.limitsOf("both", "list")
	search, _ := p.limitsOf("both", "search")
	if !slices.Equal(list, search) || len(list) != 1 {
		t.Errorf("got the limits %v and %v, want one shared limit", list, search)
	}
}

func TestALimitByAddressStaysUnlessAConsumerReplacesIt(t *testing.T) {
	const doc = `
services: [{name: s, host: h, routes: [{name: r, paths: [/]}]}]
plugins: [{name: key-auth}, {name: rate-limiting, config: {minute: 5, limit_by: ip}}]
consumers:
- {username: ann, keyauth_credentials: [{key: a}]}
`
	if p := readWithPlans(t, doc); len(p.Limits) != 1 || !slices.Equal(p.Limits[0].Key, []string{"client_ip"}) {
		t.Errorf("got the limits %+v, want one by address", p.Limits)
	}
	p := readWithPlans(t, doc+"- {username: big, keyauth_credentials: [{key: b}], plugins: [{name: rate-limiting, config: {minute: 50}}]}")
	if ann, big := p.access("ann", "r"), p.access("big", "r"); ann != "5/m:5" || big != "50/m:50" {
		t.Errorf("got the rates %q and %q", ann, big)
	}
	if !p.says("plugin/rate-limiting", "limit_by ip") {
		t.Errorf("no note mentions the difference: %v", p.notes)
	}
}

const guardedByACL = `
services: [{name: s, host: h, routes: [{name: r, paths: [/]}]}]
plugins: [{name: key-auth}, {name: acl, config: {allow: [paid]}}]
consumers:
- {username: trial, keyauth_credentials: [{key: t}]}
`

func TestAPlanAdmitsAnACLGroupOfAnySize(t *testing.T) {
	if p := readWithPlans(t, guardedByACL); !p.isClosed("r", "no consumer") {
		t.Errorf("an ACL without members has left the route open: %+v", p.routes["r"])
	}
	var members strings.Builder
	for n := range 1100 {
		fmt.Fprintf(&members, "- {username: c%d, keyauth_credentials: [{key: k%[1]d}], acls: [{group: paid}]}\n", n)
	}
	p := readWithPlans(t, guardedByACL+members.String())
	if member, other := p.access("c1099", "r"), p.access("trial", "r"); member != "" || other != "rejected" {
		t.Errorf("got %q for a member and %q for another consumer", member, other)
	}
}

func TestWhatPlansCannotExpressIsReported(t *testing.T) {
	const limited = "- {username: c%d, keyauth_credentials: [{key: k%[1]d}], acls: [{group: paid}], plugins: [%s]}\n"
	var windows, rates strings.Builder
	for n := range 7 {
		fmt.Fprintf(&windows, limited, n, fmt.Sprintf("{name: rate-limiting-advanced, config: {limit: [5], window_size: [%d]}}", n+1))
	}
	p := readWithPlans(t, guardedByACL+windows.String())
	if !p.says("route/r", "consumer c6", "more than 6 limits") {
		t.Errorf("no note mentions the lost rate: %v", p.notes)
	}
	p.wantAccess(t, []string{"r"}, map[string][]string{"c0": {"5/s:5"}, "c6": {"rejected"}})
	for n := range 1025 {
		fmt.Fprintf(&rates, limited, n, fmt.Sprintf("{name: rate-limiting, config: {hour: %d}}", n+1))
	}
	_, _, err := kong.Import([]byte("_format_version: '3.0'"+guardedByACL+rates.String()), kong.Options{Plans: true})
	if err == nil || !strings.Contains(err.Error(), "only 1024 plans") {
		t.Errorf("got the error %v, want the bound of plans", err)
	}
}

func TestAMonthlyLimitBecomesAMonthlyQuota(t *testing.T) {
	i := read(t, "services: [{name: s, host: h, routes: [{name: r, plugins: [{name: rate-limiting, config: {month: 1000}}]}]}]")
	if l := i.Limits[0]; l.Rate.String() != "1000/month" || l.Burst != nil {
		t.Errorf("got the limit %+v", l)
	}
}

func TestAConvertedNameNeverTakesTheNameOfAnotherConsumer(t *testing.T) {
	i := read(t, `
consumers:
- {username: ann@example.com, keyauth_credentials: [{key: a}]}
- {custom_id: bob, keyauth_credentials: [{key: b}]}
- {username: cy-, keyauth_credentials: [{key: c}]}
- {username: ann-example.com, keyauth_credentials: [{key: d}]}
- {username: bob, keyauth_credentials: [{key: e}]}
- {username: cy, keyauth_credentials: [{key: f}]}
`)
	var got []string
	for _, tenant := range i.Tenants {
		got = append(got, tenant.Name)
	}
	if want := []string{"ann-example.com-2", "bob-2", "cy-", "ann-example.com", "bob", "cy"}; !slices.Equal(got, want) {
		t.Errorf("got the names %q, want %q", got, want)
	}
}

func TestAConvertedNameDoesNotPassToAnotherConsumerInALaterImport(t *testing.T) {
	owners := map[string]string{}
	for _, username := range []string{"张三", "李四", "ann+x@example.com", "ann-x@example.com"} {
		p := readWithPlans(t, fmt.Sprintf("consumers: [{username: %q, keyauth_credentials: [{key: a}]}]", username))
		name := p.Tenants[0].Name
		if owners[name] != "" || !routetable.IsName(name) {
			t.Errorf("%s got the name %q, which is invalid or belongs to %q", username, name, owners[name])
		}
		owners[name] = username
	}
}

func TestEachPlanThatLosesARateIsReported(t *testing.T) {
	const limited = "- {username: c%d, keyauth_credentials: [{key: k%[1]d}], acls: [{group: paid}], " +
		"plugins: [{name: rate-limiting-advanced, config: {limit: [%d], window_size: [%d]}}]}\n"
	var consumers strings.Builder
	for n := range 14 {
		fmt.Fprintf(&consumers, limited, n, 10+n, 1+n/2)
	}
	p := readWithPlans(t, guardedByACL+consumers.String())
	if !p.says("route/r", "consumer c12") || !p.says("route/r", "consumer c13") {
		t.Errorf("a lost rate has no note: %v", p.notes)
	}
}

func TestARoundedYearlyQuotaIsReported(t *testing.T) {
	p := readWithPlans(t, `
services: [{name: s, host: h, routes: [{name: r, paths: [/]}]}]
plugins: [{name: key-auth}, {name: rate-limiting, config: {year: 100}}]
consumers:
- {username: ann, keyauth_credentials: [{key: a}]}
- {username: big, keyauth_credentials: [{key: b}], plugins: [{name: rate-limiting, config: {year: 1000}}]}
`)
	if !p.says("limit/route-r-per-year", "rounded") {
		t.Errorf("no note mentions the rounding: %v", p.notes)
	}
}

func TestAFileWithoutKeysKeepsTheLimitsOfItsRoutes(t *testing.T) {
	p := readWithPlans(t, `
services:
- name: s
  host: h
  routes: [{name: list, paths: [/list]}, {name: export, paths: [/export], plugins: [{name: acl, config: {allow: [paid]}}]}]
plugins: [{name: key-auth}, {name: rate-limiting, config: {minute: 5}}]
`)
	if limits := p.routes["list"].Limits; len(limits) != 1 {
		t.Errorf("got the limits %q, want one", limits)
	}
	if !p.isClosed("export", "no consumer") {
		t.Errorf("an ACL without members has left the route open: %+v", p.routes["export"])
	}
}
