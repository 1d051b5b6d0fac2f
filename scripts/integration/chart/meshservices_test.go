//go:build kubernetes

package chart

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

const twoAddresses = `
secret: addresses
meshCertificates: certs
meshServices:
  nodes: [{ip: 127.0.0.10, annotations: {example.com/pool: a}}, {ip: 127.0.0.11}]
  loadBalancerClass: example.com/lb
  loadBalancerSourceRanges: [198.51.100.0/24]
`

// giveAddresses adds meshServices to a release whose reused values lack it, and then changes an address.
func giveAddresses(c cluster) {
	c.createMeshSecrets()
	c.upgrade(oldChart(), "")
	c.upgrade(currentChart, twoAddresses, "--reuse-values")
	const fields = `jsonpath={.spec.type} {.spec.loadBalancerIP} {.spec.loadBalancerClass} {.spec.loadBalancerSourceRanges[*]} ` +
		`{.spec.publishNotReadyAddresses} {.spec.selector.statefulset\.kubernetes\.io/pod-name} ` +
		`{range .spec.ports[*]}{.targetPort}/{.protocol} {end}{.metadata.annotations.example\.com/pool}`
	for i, pool := range []string{"a", ""} {
		const format = "LoadBalancer 127.0.0.1%d example.com/lb 198.51.100.0/24 true meshgw-%[1]d 7946/TCP 7946/UDP 7443/TCP %s"
		want := fmt.Sprintf(format, i, pool)
		if got := c.kubectl("get", fmt.Sprint("service/meshgw-mesh-", i), "-o", fields); got != want {
			c.t.Errorf("got the Service %q, want %q", got, want)
		}
		c.wantAdvertised(i, fmt.Sprintf("127.0.0.1%d:7946", i))
	}

	template := func() string { return c.kubectl("get", "statefulset/meshgw", "-o", "jsonpath={.spec.template}") }
	before := template()
	c.upgrade(currentChart, strings.Replace(twoAddresses, "127.0.0.11", `"2001:db8::7:11"`, 1), "--reuse-values")
	c.wantAdvertised(1, "[2001:db8::7:11]:7946")
	if template() == before {
		c.t.Error("the pods do not restart after an address has changed")
	}
}

// createMeshSecrets creates the Secrets that twoAddresses names.
func (c cluster) createMeshSecrets() {
	c.t.Helper()
	dir := c.t.TempDir()
	for _, args := range []string{"keygen --keyring keyring.json", "cert ca", "cert node eu-meshgw-0", "cert node eu-meshgw-1"} {
		cmd := exec.Command(filepath.Join(*lab, "meshgw"), strings.Fields(args)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			c.t.Fatalf("meshgw %s: %v\n%s", args, err, out)
		}
	}
	c.kubectl("create", "secret", "generic", "certs", "--from-file="+dir)
	c.kubectl("create", "secret", "generic", "addresses", "--from-file="+dir, "--from-literal=token="+rand.Text())
}

// wantAdvertised checks that a pod's settings are valid, and that nothing overrides the address in its settings file.
func (c cluster) wantAdvertised(index int, address string) {
	c.t.Helper()
	p := c.newPod(fmt.Sprint("meshgw-", index))
	if out, err := p.exec("agent", "--check"); err != nil {
		c.t.Errorf("the settings of %s are not valid: %v\n%s", p.name, err, out)
	}
	file := c.must("", "cat", p.env["MESHGW_CONFIG"])
	if !strings.Contains(file, address) || p.env["MESHGW_ADVERTISE"] != "" {
		c.t.Errorf("%s should advertise %s, but has %q and the file:\n%s", p.name, address, p.env["MESHGW_ADVERTISE"], file)
	}
}

func refuseBrokenMeshes(c cluster) {
	const valid = "meshCertificates: certs, meshServices: {nodes: [{ip: 192.0.2.1}, {ip: 192.0.2.2}]}"
	for values, want := range map[string]string{
		valid + ", replicas: 3":                                  "for each of the 3 replicas, but has 2",
		valid + ", settings: {MESHGW_ADVERTISE: 192.0.2.9}":      "MESHGW_ADVERTISE would replace",
		valid + ", extraEnv: [{name: MESHGW_CONFIG, value: /a}]": "MESHGW_CONFIG would replace",
		strings.Replace(valid, "certs", `""`, 1):                 "meshServices.nodes needs meshCertificates",
		strings.Replace(valid, "2.2", "2.1", 1):                  "meshServices.nodes[1]: another node already has",
		strings.Replace(valid, "192.0.2.2", "lb.example", 1):     "lb.example",
		"kubernetes: {enabled: true, sharedNamespaces: [shop]}":  "kubernetes.sharedNamespaces needs meshCertificates",
		"kubernetes: {sharedNamespaces: [team-*]}":               "team-*",
	} {
		if err := c.tryUpgrade(currentChart, "{"+values+"}"); err == nil || !strings.Contains(err.Error(), want) {
			c.t.Errorf("%s: got %v, want an error with %q", values, err, want)
		}
	}
}
