package traefik_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

func TestTheDynamicConfigurationIsRead(t *testing.T) {
	const compress = "http: {middlewares: {m: {compress: {}}}}\n"
	for name, test := range map[string]struct{ text, want string }{
		"list.yml":      {"http: {middlewares: {m: {ipAllowList: {sourceRange: [10.0.0.0/8, 192.0.2.1]}}}}", "192.0.2.1"},
		"windows.yml":   {"\ufeffhttp:\r\n  middlewares:\r\n    m:\r\n      retry:\r\n        attempts: 3\r\n", "attempts: 3"},
		"empty.yml":     {compress, "compress:"},
		"tables.toml":   {"[http.middlewares.m.buffering]\nmaxRequestBodyBytes = 2097152\n", `max_body: "2MiB"`},
		"chain.toml":    {"[http.middlewares]\nm.chain.middlewares = ['n']\nn.headers.frameDeny = true\n", "DENY"},
		"no-type.yml":   {"http: {middlewares: {m: }}", "exactly one type"},
		"other.yml":     {"http: {middlewares: {n: {compress: {}}}}", "does not define m@file in http.middlewares"},
		"mutual.yml":    {compress + "tls: {options: {default: {clientAuth: {caFiles: [ca.pem]}}}}", "ask for client certificates"},
		"versions.yml":  {compress + "tls: {options: {default: {minVersion: VersionTLS13}}}", "upstream: a.default.web"},
		"template.yml":  {"http:\n  middlewares: {{ env \"M\" }}", "line 2: Go templates"},
		"static.yml":    {"entryPoints: {}", `"entryPoints" is not part of`},
		"comments.yml":  {"# nothing yet\n", "does not define m@file"},
		"merged.yml":    {"x-m: &m {retry: {attempts: 3}}\nhttp: {middlewares: {m: {<<: *m}}}", "attempts: 3"},
		"sequence.yml":  {"- http", "sequence.yml"},
		"both.yml":      {"entryPoints: {}\n" + compress, "compress:"},
		"malformed.yml": {"http: {", "line"},
	} {
		if got := translateWithFile(name, test.text); !strings.Contains(got, test.want) {
			t.Errorf("%s: want %q in:\n%s", name, test.want, got)
		}
	}
}

func TestClientAuthThatMovesIntoABrokenFileKeepsRoutersClosed(t *testing.T) {
	const compress = "http: {middlewares: {m: {compress: {}}}}\n"
	const mutual = "tls: {options: {default: {clientAuth: {caFiles: [ca.pem]}}}}\n"
	const broken = "tls: {options: {default: {clientAuth: ["
	for name, test := range map[string]struct {
		steps    []map[string]string
		isClosed bool
	}{
		"moved to a new file": {[]map[string]string{{"a.yml": compress + mutual}, {"a.yml": compress, "b.yml": broken}}, true},
		"moved to an old file": {
			[]map[string]string{{"a.yml": compress + mutual, "b.yml": ""}, {"a.yml": compress, "b.yml": broken}}, true,
		},
		"broken file renamed": {
			[]map[string]string{{"a.yml": compress, "b.yml": broken}, {"a.yml": compress, "c.yml": broken}}, true,
		},
		"removed":        {[]map[string]string{{"a.yml": compress + mutual}, {"a.yml": compress, "b.yml": "http: ["}}, false},
		"never required": {[]map[string]string{{"a.yml": compress}, {"a.yml": compress, "b.yml": broken}}, false},
	} {
		var previous *traefik.File
		for _, files := range append(test.steps, test.steps[1]) { // the last state is read twice
			file := traefik.NewFile()
			for path, text := range files {
				file.Add(path, []byte(text))
			}
			if previous != nil {
				file.KeepFrom(previous)
			}
			previous = file
		}
		if got := translateWith(previous); strings.Contains(got, "client certificates") != test.isClosed {
			t.Errorf("%s: want closed: %t, got:\n%s", name, test.isClosed, got)
		}
	}
}

func TestAFaultyMiddlewareIsKeptUnlessItIsAGuard(t *testing.T) {
	for middleware, isKept := range map[string]bool{"retry: {attempts: 3}": true, "ipAllowList: {sourceRange: [10.0.0.0/8]}": false} {
		previous, file := traefik.NewFile(), traefik.NewFile()
		text := []byte("http: {middlewares: {m: {" + middleware + "}}}")
		previous.Add("a.yml", text)
		file.Add("a.yml", text)
		file.Add("b.yml", []byte("http: {middlewares: {m: {compress: {}}}}"))
		file.KeepFrom(previous)
		if got := translateWith(file); strings.Contains(got, "is faulty") == isKept {
			t.Errorf("%s: want it kept: %t, got:\n%s", middleware, isKept, got)
		}
	}
}

// translateWithFile returns the routes and notes for a router with the middleware m@file, or else the error.
func translateWithFile(name, text string) string {
	file := traefik.NewFile()
	file.Add(name, []byte(text))
	return translateWith(file)
}

func translateWith(file *traefik.File) string {
	c := engine.Container{ID: "1", Name: "web", Ports: []int{80}, Labels: map[string]string{
		"traefik.enable": "true", "traefik.http.routers.r.tls": "true", "traefik.http.routers.r.middlewares": "m@file",
	}}
	p := plan.New([]engine.Container{c}, func(map[string]string) bool { return true }, plan.Settings{Host: "a"}, new(plan.Cache))
	traefik.Add(p, traefik.Settings{File: file})
	routes, err := routefile.EncodeYAML(&p.Table)
	if err != nil {
		return err.Error()
	}
	for _, note := range p.Notes {
		routes = append(routes, note.Text+"\n"...)
	}
	return string(routes)
}
