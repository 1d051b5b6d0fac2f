package settings

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/test/repo"
)

// What deploy/ gives to users is held to the settings that there are.

func TestTheSettingsForSystemdAreValid(t *testing.T) {
	keyring := map[string][]string{"keyring": {"testdata/keyring.json"}} // is looked into
	cfg, err := Load(keyring, nil, repo.Path(t, "deploy/systemd/meshgw.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Node.Name != "eu-1" || cfg.Node.Region != "eu" || cfg.MeshTLS.Cert != "/etc/meshgw/eu-1.pem" {
		t.Errorf("read as %+v", cfg)
	}
}

func TestTheVariablesForKubernetesAreSettings(t *testing.T) {
	manifest := repo.Read(t, "deploy/kubernetes/meshgw.yaml")
	known := map[string]bool{"MESHGW_TOKEN": true, "MESHGW_KUBERNETES_TOKEN": true} // of the commands, and in the file of admin tokens
	for _, s := range Settings() {
		known[s.Env()] = true
	}
	found := regexp.MustCompile(`name: (MESHGW_\w+)`).FindAllStringSubmatch(string(manifest), -1)
	if len(found) < 10 {
		t.Errorf("%d variables found", len(found))
	}
	for _, name := range found {
		if !known[name[1]] {
			t.Errorf("%s is no setting", name[1])
		}
	}
}

// manifest is what the tests look at of the objects for Kubernetes.
type manifest struct {
	Kind string
	Spec struct {
		Type                  string
		ExternalTrafficPolicy string `yaml:"externalTrafficPolicy"`
		IPFamilyPolicy        string `yaml:"ipFamilyPolicy"`
		MinReadySeconds       int    `yaml:"minReadySeconds"`
		Template              struct{ Spec pod }
	}
}

type pod struct {
	Grace           int             `yaml:"terminationGracePeriodSeconds"`
	SecurityContext securityContext `yaml:"securityContext"`
	InitContainers  []container     `yaml:"initContainers"`
	Containers      []container
	HostNetwork     bool `yaml:"hostNetwork"`
	Volumes         []map[string]any
}

type container struct {
	Name            string
	Env             []struct{ Name, Value string }
	SecurityContext securityContext `yaml:"securityContext"`
	Lifecycle       struct {
		PreStop struct{ Sleep struct{ Seconds int } } `yaml:"preStop"`
	}
	ReadinessProbe struct {
		HTTPGet          struct{ Path string } `yaml:"httpGet"`
		PeriodSeconds    int                   `yaml:"periodSeconds"`
		FailureThreshold int                   `yaml:"failureThreshold"`
	} `yaml:"readinessProbe"`
}

type securityContext struct {
	RunAsNonRoot             bool                  `yaml:"runAsNonRoot"`
	SeccompProfile           struct{ Type string } `yaml:"seccompProfile"`
	AllowPrivilegeEscalation *bool                 `yaml:"allowPrivilegeEscalation"`
	Capabilities             struct{ Drop, Add []string }
}

// objects reads deploy/kubernetes: the nodes, and the service for clients.
func objects(t *testing.T) (nodes, clients manifest) {
	t.Helper()
	data := repo.Read(t, "deploy/kubernetes/meshgw.yaml")
	for doc := range strings.SplitSeq(string(data), "\n---\n") {
		var m manifest
		if err := yaml.Unmarshal([]byte(doc), &m); err != nil {
			t.Fatal(err)
		}
		switch {
		case m.Kind == "StatefulSet":
			nodes = m
		case m.Spec.Type == "LoadBalancer":
			clients = m
		}
	}
	if len(nodes.Spec.Template.Spec.Containers) != 1 || clients.Kind == "" {
		t.Fatalf("got %+v and %+v", nodes, clients)
	}
	return nodes, clients
}

func TestThePodsStartWithTheirSettings(t *testing.T) {
	nodes, _ := objects(t)
	given := map[string]string{"POD_NAME": "meshgw-0", "MESHGW_REGION": "eu", "MESHGW_JOIN": "meshgw-gossip", "MESHGW_ADVERTISE": "fd00::7"} // by the cluster
	var environ []string
	for _, v := range nodes.Spec.Template.Spec.Containers[0].Env {
		value := os.Expand(strings.NewReplacer("$(", "${", ")", "}").Replace(v.Value), func(name string) string { return given[name] })
		if value == "" {
			value = given[v.Name]
		}
		given[v.Name] = value
		environ = append(environ, v.Name+"="+value)
	}
	cfg, err := Load(map[string][]string{"keyring": {"testdata/keyring.json"}}, environ, "") // is looked into
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Node.Name != "eu-meshgw-0" || cfg.MeshTLS.Cert != "/certs/eu-meshgw-0.pem" || cfg.Gossip.Bind != ":7946" {
		t.Errorf("started as %+v", cfg)
	}
}

// The rules of the Pod Security Standard "restricted" that a pod can break by leaving
// something out.
func TestThePodsPassTheRestrictedPolicy(t *testing.T) {
	nodes, _ := objects(t)
	p := nodes.Spec.Template.Spec
	if !p.SecurityContext.RunAsNonRoot || p.SecurityContext.SeccompProfile.Type != "RuntimeDefault" || p.HostNetwork {
		t.Errorf("pod: %+v", p.SecurityContext)
	}
	for _, c := range append(p.InitContainers, p.Containers...) {
		s := c.SecurityContext
		if s.AllowPrivilegeEscalation == nil || *s.AllowPrivilegeEscalation || !slices.Equal(s.Capabilities.Drop, []string{"ALL"}) || len(s.Capabilities.Add) > 0 {
			t.Errorf("container %s: %+v", c.Name, s)
		}
	}
	for _, v := range p.Volumes {
		for kind := range v {
			if !slices.Contains([]string{"name", "configMap", "secret", "emptyDir", "projected"}, kind) {
				t.Errorf("volume of the kind %s", kind)
			}
		}
	}
}

func TestARollingRestartOnKubernetesLosesNoRequest(t *testing.T) {
	nodes, clients := objects(t)
	p := nodes.Spec.Template.Spec
	node := p.Containers[0]
	cfg, err := Load(nil, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	// A cloud's load balancer takes up to three checks of 10 s to see that a machine has
	// no pod any more, or has one again.
	const noticed = 30 * time.Second
	seconds := func(n int) time.Duration { return time.Duration(n) * time.Second }
	stays := seconds(node.Lifecycle.PreStop.Sleep.Seconds)
	if clients.Spec.ExternalTrafficPolicy != "Local" || stays < noticed || seconds(nodes.Spec.MinReadySeconds) < noticed {
		t.Errorf("a pod serves for %v after its end has begun, and the next one goes after %d s: load balancers take %v", stays, nodes.Spec.MinReadySeconds, noticed)
	}
	const leaves = 10 * time.Second // Serf tells the others, with the profile wan
	if least := stays + cfg.Drain.AcceptFor + cfg.Drain.FinishIn + leaves; seconds(p.Grace) < least {
		t.Errorf("killed after %d s, and it takes up to %v", p.Grace, least)
	}
	probe := node.ReadinessProbe
	if notReady := seconds(probe.PeriodSeconds * probe.FailureThreshold); probe.HTTPGet.Path != "/readyz" || notReady >= cfg.Drain.AcceptFor {
		t.Errorf("not ready is seen after %v, when it accepts nothing any more", notReady)
	}
}

func TestThePodsTellAnAddressOfEitherFamily(t *testing.T) {
	nodes, clients := objects(t)
	for _, v := range nodes.Spec.Template.Spec.Containers[0].Env {
		if v.Name == "MESHGW_ADVERTISE" && v.Value != "" {
			t.Errorf("%s is made of parts: an IPv6 address needs brackets before a port", v.Value)
		}
		if strings.Contains(v.Value, "0.0.0.0") {
			t.Errorf("%s=%s is IPv4 alone", v.Name, v.Value)
		}
	}
	if clients.Spec.IPFamilyPolicy != "PreferDualStack" {
		t.Errorf("clients come by %q", clients.Spec.IPFamilyPolicy)
	}
	for value, want := range map[string]string{"10.1.2.3": "10.1.2.3:0", "fd00::7": "[fd00::7]:0", "[fd00::7]:7946": "[fd00::7]:7946"} {
		cfg, err := Load(nil, []string{"MESHGW_ADVERTISE=" + value}, "")
		if err != nil || cfg.Gossip.Advertise != want {
			t.Errorf("%s: %s, %v", value, cfg.Gossip.Advertise, err)
		}
	}
	if _, err := Load(nil, []string{"MESHGW_ADVERTISE=fd00::7:7946"}, ""); err == nil || !strings.Contains(err.Error(), "[fd00::7]:7946") {
		t.Errorf("an address that may be meant with a port: %v", err)
	}
}

func TestSystemdTriesForEver(t *testing.T) {
	unit := repo.Read(t, "deploy/systemd/meshgw.service")
	head, service, _ := strings.Cut(string(unit), "[Service]")
	if !strings.Contains(head, "\nStartLimitIntervalSec=0\n") || !regexp.MustCompile(`(?m)^Restart=(always|on-failure)$`).MatchString(service) {
		t.Errorf("it gives up:\n%s", unit)
	}
}
