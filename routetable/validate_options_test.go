package routetable_test

import (
	"strings"
	"testing"
)

func TestKeysForParticularServersAndLogsAreValidated(t *testing.T) {
	t.Parallel()
	upstream := func(keys string) string { return "upstreams: [{name: u, endpoints: ['http://a'], " + keys + "}]" }
	route := func(keys string) string { return "routes: [{name: r, respond: {status: 200}, " + keys + "}]" }
	logged := func(names string) string { return route("access_log: {request_headers: [" + names + "]}") }
	types := func(list string) string {
		return route("auth: [{jwt: {secret: 'secret:a', algorithms: [HS256], additional_types: [" + list + "]}}]")
	}
	for _, c := range []struct{ file, want string }{
		{upstream("keepalive: {enabled: false}"), ""},
		{upstream("keepalive: {idle_timeout: 500ms}"), ""},
		{upstream("keepalive: {idle_timeout: 0s}"), "set keepalive.enabled to false"},
		{upstream("keepalive: {idle_timeout: 21s}"), "expected 1ms to 20s"},
		{upstream("keepalive: {enabled: false, idle_timeout: 1s}"), "cannot be combined"},
		{upstream("keepalive: {enabled: false}, protocol: h2c"), "needs an upstream with protocol: http1"},
		{upstream("keepalive: {enabled: false}, protocol: tcp"), "only HTTP upstreams"},
		{route("webdav_destination: keep"), "expected endpoint or client"},
		{logged("User-Agent, x-api-key"), ""},
		{logged("Authorization"), "carries credentials"},
		{logged("COOKIE"), "carries credentials"},
		{logged("proxy_authorization"), "carries credentials"},
		{logged("a, A"), "duplicate header"},
		{logged("'a b'"), "request_headers[0]"},
		{logged(strings.Repeat("a, ", 16) + "a"), "at most 16"},
		{types("access"), ""},
		{types("'*'"), "additional_types[0]"},
	} {
		if got := problemsIn(t, c.file); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s\ngot %q, want %q", c.file, got, c.want)
		}
	}
}
