//go:build kubernetes

package chart

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheChart(t *testing.T) {
	for _, helm := range []string{"helm3", "helm4"} {
		t.Run(helm, func(t *testing.T) {
			shared := startCluster(t, helm)
			shared.apply(serviceMonitorDefinition)
			for _, test := range []struct {
				name string
				run  func(cluster)
			}{
				{"each switch turns on and off", turnSwitches},
				{"HTTP3 never costs the TCP port", turnHTTP3},
				{"Policies outlive the release", keepPolicies},
				{"values of 0.6.0 keep working", upgradeOldValues},
				{"a new pod joins after a key rotation", rotateKey},
				{"each node gets its own address", giveAddresses},
				{"values that cannot form a mesh are refused", refuseBrokenMeshes},
			} {
				t.Run(test.name, func(t *testing.T) {
					c := shared
					c.t = t
					defer c.uninstall()
					test.run(c)
				})
			}
		})
	}
}

// serviceMonitorDefinition stands in for that of the Prometheus Operator, and accepts any field.
const serviceMonitorDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

// specs returns what the cluster has of the release, without the fields that differ between two installations.
func (c cluster) specs() string {
	c.t.Helper()
	all := c.kubectl("get", "statefulsets,deployments,services,configmaps,servicemonitors",
		"--selector", "app.kubernetes.io/instance=meshgw",
		"-o", `jsonpath={range .items[*]}{.kind}/{.metadata.name} {.spec}{.data}{"\n"}{end}`)
	return regexp.MustCompile(`"(clusterIPs?|nodePort|healthCheckNodePort)":[^,}]*,?`).ReplaceAllString(all, "")
}

func turnSwitches(c cluster) {
	c.upgrade(currentChart, "")
	plain := c.specs()
	for values, want := range map[string]string{
		"tls: web":                                      `"port":443`,
		"settings: {MESHGW_TLS: auto}":                  `"port":443`,
		"settings: {MESHGW_PROFILE: lan}":               `{"name":"MESHGW_PROFILE","value":"lan"}`,
		"settings: {MESHGW_ADVERTISE: 192.0.2.1}":       `{"name":"MESHGW_ADVERTISE","value":"192.0.2.1"}`,
		`settings: {MESHGW_JOIN: "$(MESHGW_JOIN),b"}`:   `"meshgw-gossip,b"`,
		"{region: us, replicas: 3, join: [a]}":          `"us-$(POD_NAME)"`,
		"{secret: own, meshCertificates: certs}":        `"secretName":"certs"`,
		"image: {tag: 0.6.0}":                           `"initContainers"`,
		"hostNetwork: true":                             `"dnsPolicy":"ClusterFirstWithHostNet"`,
		"{podLabels: {team: a}, priorityClassName: hi}": `"priorityClassName":"hi"`,
		"podSecurityContext: {runAsUser: null}":         `"runAsNonRoot":true,"seccompProfile"`,
		"securityContext: {runAsUser: 7}":               `"runAsUser":7`,
		"preStopSeconds: 60":                            `"terminationGracePeriodSeconds":120`,
		"service: {type: ClusterIP}":                    `"ipFamilyPolicy":"PreferDualStack"`,
		"metrics: {enabled: true}":                      "prometheus read ${MESHGW_METRICS_TOKEN}",
		"extraEnvFrom: [{secretRef: {name: otel}}]":     `"envFrom"`,

		"service: {loadBalancerSourceRanges: [192.0.2.0/24]}":                                      `["192.0.2.0/24"]`,
		"extraEnv: [{name: A, valueFrom: {secretKeyRef: {name: a, key: b}}}]":                      `{"key":"b","name":"a"}`,
		"{extraPorts: [{containerPort: 5432}], service: {extraPorts: [{name: db, port: 5432}]}}":   `"port":5432`,
		"{extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /a}]}": `"mountPath":"/a"`,
		"kubernetes: {enabled: true, resources: {limits: {memory: 2Gi}}}":                          `"memory":"2Gi"`,
		"{http3: true, kubernetes: {enabled: true, ingress: {class: nginx}}}":                      `"--http3"`,
		"{kubernetes: {enabled: true}, metrics: {serviceMonitor: {enabled: true}}}":                "ServiceMonitor/meshgw-kubernetes",

		"{meshCertificates: c, kubernetes: {enabled: true, sharedNamespaces: [a, b]}}": `"--shared-namespaces=a,b"`,
		`{meshCertificates: c, kubernetes: {enabled: true, sharedNamespaces: "*"}}`:    `"--shared-namespaces=*"`,
		"{meshCertificates: c, replicas: 1, meshServices: {nodes: [{ip: 192.0.2.1}]}}": "Service/meshgw-mesh-0",
	} {
		c.upgrade(currentChart, values)
		if got := c.specs(); got == plain || !strings.Contains(got, want) {
			c.t.Errorf("%s: want a change with %s, got:\n%s", values, want, got)
		}
		c.upgrade(currentChart, "")
		if got := c.specs(); got != plain {
			c.t.Fatalf("%s was not undone: got\n%s\nwant\n%s", values, got, plain)
		}
	}
	c.uninstall() // Kubernetes does not let the class of a load balancer change
	c.upgrade(currentChart, "service: {loadBalancerClass: example.com/lb}")
	if got := c.specs(); !strings.Contains(got, `"loadBalancerClass":"example.com/lb"`) {
		c.t.Errorf("the class is missing:\n%s", got)
	}
}

// wantHTTPS checks the protocols of the HTTPS port, in the Service and in the pods.
func (c cluster) wantHTTPS(protocols string) {
	c.t.Helper()
	for object, path := range map[string]string{
		"service/meshgw":     "{.spec.ports[?(@.port==443)].protocol}",
		"statefulset/meshgw": "{.spec.template.spec.containers[0].ports[?(@.containerPort==8443)].protocol}",
	} {
		if got := c.kubectl("get", object, "-o", "jsonpath="+path); got != protocols {
			c.t.Fatalf("%s has the protocols %q, want %q", object, got, protocols)
		}
	}
}

// changeHTTPS upgrades the release. If the chart refuses, it checks that nothing has changed, and follows the advice.
func (c cluster) changeHTTPS(values, protocols string) (wasRefused bool) {
	c.t.Helper()
	before := c.specs()
	address := c.kubectl("get", "service/meshgw", "-o", "jsonpath={.spec.clusterIP}")
	err := c.tryUpgrade(currentChart, values)
	if err != nil {
		advice := regexp.MustCompile(`--force\S* --set forceRevision=\d+`).FindString(err.Error())
		if advice == "" || c.specs() != before {
			c.t.Fatalf("the upgrade has failed without advice, or has changed objects: %v", err)
		}
		c.upgrade(currentChart, values, strings.Fields(advice)...)
	}
	c.wantHTTPS(protocols)
	if got := c.kubectl("get", "service/meshgw", "-o", "jsonpath={.spec.clusterIP}"); got != address {
		c.t.Errorf("the Service has moved from %s to %s", address, got)
	}
	return err != nil
}

func turnHTTP3(c cluster) {
	const (
		off = "{kubernetes: {enabled: true}, tls: web}"
		on  = "{kubernetes: {enabled: true}, tls: web, http3: true}"
	)
	old := c
	old.helmBin = filepath.Join(*lab, "helm3/bin/helm")
	c.upgrade(currentChart, off)
	if wasRefused := c.changeHTTPS(on, "TCP UDP"); wasRefused != (c.helmBin == old.helmBin) {
		c.t.Errorf("refused: %t, but exactly Helm 3 should be refused", wasRefused)
	}
	if c.changeHTTPS("{tls: web, http3: true, service: {extraPorts: [{name: db, port: 5432}]}}", "TCP UDP") {
		c.t.Error("another port could not be added")
	}
	c.changeHTTPS(off, "TCP")
	c.changeHTTPS("", "")
	c.changeHTTPS(on, "TCP UDP")
	c.changeHTTPS("", "")
	c.uninstall()

	// Helm 4 keeps patching a release of Helm 3 in the old way. This release has already lost its TCP port.
	old.upgrade(oldChart(), "tls: web")
	old.upgrade(oldChart(), "{tls: web, http3: true}")
	c.wantHTTPS("UDP")
	c.changeHTTPS(on, "TCP UDP")
	c.changeHTTPS(off, "TCP")
}

const (
	policyDefinition = "crd/policies.meshgw.github.io"
	policy           = `
apiVersion: meshgw.github.io/v1alpha1
kind: Policy
metadata: {name: login}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  route: {}
`
)

func keepPolicies(c cluster) {
	const enabled = "kubernetes: {enabled: true}"
	for _, values := range []string{enabled, "", "kubernetes: {enabled: true, installPolicyDefinition: false}"} {
		c.kubectl("delete", policyDefinition, "--ignore-not-found")
		c.upgrade(oldChart(), enabled)
		c.kubectl("wait", "--for=condition=Established", policyDefinition)
		c.apply(policy)
		check := func(after string) {
			c.t.Helper()
			if c.kubectl("get", policyDefinition, "-o", "jsonpath={.metadata.deletionTimestamp}") != "" {
				c.t.Fatalf("%q: the definition is being deleted after %s", values, after)
			}
			c.kubectl("get", "policies.meshgw.github.io/login")
		}
		c.upgrade(currentChart, values)
		check("the upgrade")
		c.upgrade(currentChart, values)
		check("a second upgrade")
		c.uninstall()
		check("the uninstallation")
		c.upgrade(currentChart, enabled)
		check("a new installation")
		c.uninstall()
	}
	c.must("", c.helmBin, "install", "other", currentChart, "--no-hooks", "--set=kubernetes.enabled=true", "--take-ownership")
	c.must("", c.helmBin, "uninstall", "other")
	c.kubectl("delete", "policies.meshgw.github.io/login")
	c.kubectl("delete", policyDefinition)
}

// upgradeOldValues checks that an upgrade ends with the objects of a new installation.
func upgradeOldValues(c cluster) {
	for _, test := range []struct {
		values string
		flags  []string
	}{
		{"{tls: web, http3: true, meshCertificates: certs, kubernetes: {enabled: true}}", nil},
		{"{region: us, kubernetes: {enabled: true}}", []string{"--reuse-values"}},
	} {
		c.upgrade(currentChart, test.values)
		want := c.specs()
		c.uninstall()
		c.kubectl("delete", policyDefinition, "--ignore-not-found")
		c.upgrade(oldChart(), test.values)
		c.upgrade(currentChart, test.values, test.flags...)
		if got := c.specs(); got != want {
			c.t.Errorf("%s: got\n%s\nwant\n%s", test.values, got, want)
		}
		c.uninstall()
	}
}
