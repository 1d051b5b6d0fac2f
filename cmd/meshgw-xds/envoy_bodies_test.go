package main

import "testing"

func TestRealEnvoyLeavesABodyWithoutALengthToTheNodes(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	n.Apply(openRoute(startService(t, "app")))
	envoy := startEnvoy(t, startFeeder(t, n, "--envoy"))
	for _, method := range []string{"POST", "PUT", "PATCH"} {
		r := request{method: method, target: "/", host: "shop.example", headers: []string{"Content-Length: 0"}}
		envoy.await(t, r, "app", true)
		r.headers = []string{"Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0"} // send appends the end
		envoy.await(t, r, "app", false)
	}
}
