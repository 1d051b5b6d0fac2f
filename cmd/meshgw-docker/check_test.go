package main

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/rig"
)

func TestCheckTranslatesLabels(t *testing.T) {
	t.Parallel()
	const rule = router + "r.rule=Host(`shop.test`)"
	const https = "traefik.http.services.s.loadbalancer.server.scheme=https"
	for name, test := range map[string]struct {
		labels, args []string
		want         []string
		fails        bool
	}{
		"no label":          {want: []string{"routes: 0"}},
		"one-off":           {labels: []string{shopHosts, "com.docker.compose.oneoff=True"}, want: []string{"routes: 0"}},
		"keys":              {labels: []string{shopHosts, "meshgw.route=max_body: 1GiB", "meshgw.upstream={protocol: h2}"}, want: []string{"name: host.shop.web", `max_body: "1GiB"`, "set+https://", ".web.shop.docker"}},
		"placeholder":       {labels: []string{shopHosts, `meshgw.route={request_headers: {set: {x-port: "${request.port}"}}}`}, want: []string{"${request.port}"}},
		"TCP":               {labels: []string{"meshgw.hosts=*", "meshgw.route={listeners: [db]}", "meshgw.upstream={protocol: tcp}"}, want: []string{"set+tcp://"}},
		"service":           {labels: []string{shopHosts, "meshgw.service=My.Cart"}, want: []string{".cart-"}},
		"Compose's image":   {labels: []string{shopHosts, "com.docker.compose.container-number="}, want: []string{"name: host.default.web-1"}},
		"short network":     {labels: []string{shopHosts, "meshgw.network=front"}, want: []string{"errors: 0"}},
		"environment":       {labels: []string{shopHosts, `meshgw.route={request_headers: {set: {x: "${MESHGW_TOKEN}"}}}`}, want: []string{"web-1: meshgw.route:", "status: 503"}, fails: true},
		"reserved key":      {labels: []string{shopHosts, "meshgw.route={hosts: [bank.test]}"}, want: []string{"hosts: a label cannot set"}, fails: true},
		"merged key":        {labels: []string{shopHosts, "meshgw.route={<<: {hosts: [bank.test]}}"}, args: []string{"--hosts", "shop.test"}, want: []string{"shop.test", "errors: 0"}},
		"second action":     {labels: []string{shopHosts, "meshgw.route={files: {dir: /etc}}"}, want: []string{"status: 503"}, fails: true},
		"tenant claim":      {labels: []string{shopHosts, "meshgw.route={plans: pro, auth: {jwt: {jwks: /k, issuer: i, algorithms: ES256, tenant_claim: org}}}"}, want: []string{"tenant_claim is not allowed"}, fails: true},
		"direct":            {labels: []string{shopHosts, "meshgw.upstream={failover: {via: direct}}"}, want: []string{"meshgw.upstream: failover.via"}, fails: true},
		"not a mapping":     {labels: []string{shopHosts, "meshgw.route=[a]"}, want: []string{"must be a YAML mapping"}, fails: true},
		"two documents":     {labels: []string{shopHosts, "meshgw.route=max_body: 1GiB\n---\nallow: {cidrs: [192.0.2.0/24]}"}, want: []string{"several YAML documents", "status: 503"}, fails: true},
		"one document":      {labels: []string{shopHosts, "meshgw.route=---\nmax_body: 1GiB\n", "meshgw.upstream=# no keys"}, want: []string{`max_body: "1GiB"`}},
		"unknown label":     {labels: []string{shopHosts, "meshgw.routes={}"}, want: []string{`did you mean "meshgw.route"`, "status: 503"}, fails: true},
		"port":              {labels: []string{shopHosts, "meshgw.port=http"}, want: []string{`meshgw.port: "http" is not a port`}, fails: true},
		"host":              {labels: []string{"meshgw.hosts=https://shop.test"}, want: []string{"is not a host name", "routes: 0"}, fails: true},
		"wider wildcard":    {labels: []string{"meshgw.hosts=*.test"}, args: []string{"--hosts", "*.shop.test"}, want: []string{"routes: 0"}, fails: true},
		"other network":     {labels: []string{shopHosts}, args: []string{"--network", "back"}, want: []string{"none of the container's networks (shop_front)"}, fails: true},
		"Traefik off":       {labels: []string{enable, rule}, want: []string{"routes: 0"}},
		"not enabled":       {labels: []string{rule}, args: []string{"--traefik"}, want: []string{"routes: 0", "--traefik-exposed-by-default", "repeated slashes"}},
		"resolver":          {labels: []string{enable, rule, router + "r.tls.certresolver=le"}, args: []string{"--traefik"}, want: []string{"tls: auto"}},
		"entry point":       {labels: []string{enable, rule, router + "r.entrypoints=lan"}, args: []string{"--traefik"}, want: []string{"routes: 0", "entry point lan"}, fails: true},
		"default entry":     {labels: []string{enable, rule}, args: []string{"--traefik", "--traefik-default-entrypoints", "websecure"}, want: []string{"- https"}},
		"TLS options":       {labels: []string{enable, rule, router + "r.tls.options=mtls@file"}, args: []string{"--traefik"}, want: []string{"status: 503"}, fails: true},
		"unknown option":    {labels: []string{enable, rule, router + "r.middlewares=m", middleware + "m.ipallowlist.sourcerange=10.0.0.0/8", middleware + "m.ipallowlist.ipstrategy.depth=2"}, args: []string{"--traefik"}, want: []string{"ipstrategy.depth", "status: 503"}, fails: true},
		"circular chain":    {labels: []string{enable, rule, router + "r.middlewares=m", middleware + "m.chain.middlewares=m"}, args: []string{"--traefik"}, want: []string{"contains itself"}, fails: true},
		"HTTPS":             {labels: []string{enable, rule, https}, args: []string{"--traefik"}, want: []string{"--traefik-root-ca", "--traefik-insecure-skip-verify"}, fails: true},
		"HTTPS with a CA":   {labels: []string{enable, rule, https}, args: []string{"--traefik", "--traefik-root-ca", "secret:ca", "--traefik-server-name", "web.test"}, want: []string{"secret:ca", "server_name: web.test"}},
		"HTTPS unverified":  {labels: []string{enable, rule, https}, args: []string{"--traefik", "--traefik-insecure-skip-verify"}, want: []string{"insecure_skip_verify: true"}},
		"no file":           {labels: []string{enable, rule, router + "r.middlewares=auth@file"}, args: []string{"--traefik"}, want: []string{"auth@file", "--traefik-file"}, fails: true},
		"missing file":      {args: []string{"--traefik", "--traefik-file", "missing.yml"}, want: []string{"--traefik-file", "missing.yml"}, fails: true},
		"default rule":      {labels: []string{enable}, args: []string{"--traefik"}, want: []string{"defaultRule", "has no entrypoints"}},
		"entry point's TLS": {labels: []string{enable, rule, router + "r.entrypoints=websecure"}, args: []string{"--traefik"}, want: []string{"web-1: traefik.http.routers.r: the router has no tls"}},
		"Swarm":             {labels: []string{"com.docker.swarm.service.name=shop_web"}, want: []string{"web-1: deploy.labels", "shop_web"}},
		"hostless router":   {labels: []string{enable, router + "r.rule=PathPrefix(`/`)"}, args: []string{"--traefik", "--hosts", "*.test"}, want: []string{"routes: 0"}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			engine := dockertest.Start(t)
			cfg := replica("web-1", rig.FreePort(t), test.labels...)
			cfg.Network = "shop_front"
			engine.Run(cfg)
			out, err := command(t, engine, append([]string{"check", "--routes"}, test.args...)...).CombinedOutput()
			if (err != nil) != test.fails || strings.Contains(string(out), sourceToken) || strings.Contains(string(out), "bank.test") || strings.Contains(string(out), "created:") {
				t.Errorf("got the error %v and:\n%s", err, out)
			}
			for _, want := range test.want {
				if !strings.Contains(string(out), want) {
					t.Errorf("want %q in:\n%s", want, out)
				}
			}
		})
	}
}

func TestAReplacementThatHasNotStartedDoesNotDecideTheRoute(t *testing.T) {
	t.Parallel()
	engine := dockertest.Start(t)
	engine.Run(replica("web-1", rig.FreePort(t), shopHosts))
	engine.Create(replica("web-2", 80, "meshgw.hosts=new.test"))
	out, err := command(t, engine, "check", "--routes").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "shop.test") {
		t.Errorf("got the error %v and:\n%s", err, out)
	}
}

func TestCheckContinuesAfterAContainerThatCannotBeInspected(t *testing.T) {
	t.Parallel()
	engine := dockertest.Start(t)
	engine.Run(replica("web-1", rig.FreePort(t), shopHosts))
	damaged := replica("wiki-1", 80, "meshgw.hosts=wiki.test")
	damaged.IsDamaged = true
	engine.Create(damaged)
	out, err := command(t, engine, "check").CombinedOutput()
	if err == nil || !hasLine(string(out), "error: inspect the container") || !hasLine(string(out), "routes: 1, errors: 1") {
		t.Errorf("got the error %v and:\n%s", err, out)
	}
}

func TestTheErrorForAnUnsupportedRuleNamesTheContainersThatItCloses(t *testing.T) {
	t.Parallel()
	withRule := func(name, rule string) []string { return []string{enable, router + name + ".rule=" + rule} }
	out, _ := checkWith(t, nil, map[string][]string{
		"office-1": withRule("office", "Host(`shop.test`) && ClientIP(`192.0.2.0/24`)"),
		"shop-1":   withRule("shop", "Host(`shop.test`)"),
		"own-1":    {shopHosts},
		"wiki-1":   withRule("wiki", "Host(`wiki.test`)"),
		"first-1":  append(withRule("first", "Host(`shop.test`) && Path(`/a`)"), router+"first.priority=1000"),
	})
	if !hasLine(out, "error: container office-1", "for these containers: own-1, shop-1\n") {
		t.Errorf("got\n%s", out)
	}
}
