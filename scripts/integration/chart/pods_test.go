//go:build kubernetes

package chart

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/repo"
)

// podSpec is what a kubelet needs to start the StatefulSet's pods.
type podSpec struct {
	InitContainers []any
	Containers     []struct {
		Env []struct {
			Name, Value string
			ValueFrom   struct {
				SecretKeyRef *struct{ Name, Key string }
				FieldRef     *struct{ FieldPath string }
			}
		}
		VolumeMounts []struct{ Name, MountPath string }
	}
	Volumes []struct {
		Name      string
		ConfigMap *volumeSource
		Secret    *volumeSource
	}
}

type volumeSource struct {
	Name, SecretName string
	DefaultMode      os.FileMode
	Items            []struct{ Key, Path string }
}

// pod is a pod of the StatefulSet whose node runs as a process. Its files are below root.
type pod struct {
	*nodetest.Node
	c    cluster
	name string
	root string
	spec podSpec
	env  map[string]string
}

func (c cluster) secret(name, key string) string {
	c.t.Helper()
	var secret struct{ Data map[string][]byte }
	c.get("secret/"+name, &secret)
	return string(secret.Data[key])
}

func (c cluster) newPod(name string) *pod {
	c.t.Helper()
	var set struct {
		Spec struct{ Template struct{ Spec podSpec } }
	}
	c.get("statefulset/meshgw", &set)
	p := &pod{c: c, name: name, root: c.t.TempDir(), spec: set.Spec.Template.Spec, env: map[string]string{}}
	if len(p.spec.InitContainers) > 0 {
		c.t.Fatal("the pod has an init container")
	}
	fields := map[string]string{"metadata.name": name, "status.podIP": "127.0.0.1"}
	for _, v := range p.spec.Containers[0].Env {
		value := regexp.MustCompile(`\$\(\w+\)`).ReplaceAllStringFunc(v.Value, func(reference string) string {
			return p.env[strings.Trim(reference, "$()")]
		})
		switch from := v.ValueFrom; {
		case from.SecretKeyRef != nil:
			value = c.secret(from.SecretKeyRef.Name, from.SecretKeyRef.Key)
		case from.FieldRef != nil:
			value = fields[from.FieldRef.FieldPath]
		case strings.HasPrefix(value, "/"):
			value = p.root + value
		}
		p.env[v.Name] = value
	}
	p.mountVolumes()
	return p
}

// mountVolumes writes the current content of the pod's Secrets and ConfigMaps to its files.
func (p *pod) mountVolumes() {
	paths := map[string]string{}
	for _, mount := range p.spec.Containers[0].VolumeMounts {
		paths[mount.Name] = filepath.Join(p.root, mount.MountPath)
	}
	for _, v := range p.spec.Volumes {
		source := v.Secret
		if source == nil {
			source = v.ConfigMap
		}
		// In a pod, root owns the file and the node reads it through its group. Here the node's user owns it.
		mode := source.DefaultMode&^0o070 | 0o200
		for path, content := range p.c.files(source) {
			write(p.c.t, filepath.Join(paths[v.Name], path), content, mode)
		}
	}
}

// files returns the content of a volume by path. A volume without items has all keys of its Secret or ConfigMap.
func (c cluster) files(source *volumeSource) map[string]string {
	c.t.Helper()
	object := struct{ Data map[string]string }{map[string]string{}}
	if source.SecretName == "" {
		c.get("configmap/"+source.Name, &object)
	} else {
		var secret struct{ Data map[string][]byte }
		c.get("secret/"+source.SecretName, &secret)
		for key, content := range secret.Data {
			object.Data[key] = string(content)
		}
	}
	if len(source.Items) == 0 {
		return object.Data
	}
	files := map[string]string{}
	for _, item := range source.Items {
		files[item.Path] = object.Data[item.Key]
	}
	return files
}

func (p *pod) environ() (all []string) {
	for name, value := range p.env {
		all = append(all, name+"="+value)
	}
	return all
}

// exec runs meshgw as kubectl exec does.
func (p *pod) exec(args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(*lab, "meshgw"), args...)
	cmd.Env = p.environ()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// start starts the node on free ports of the loopback interface, in place of the pod's own addresses.
func (p *pod) start(seed *pod) {
	p.c.t.Helper()
	delete(p.env, "MESHGW_JOIN")
	if seed != nil {
		p.env["MESHGW_JOIN"] = seed.Listen.Gossip
	}
	cfg := nodetest.Config{Name: p.env["MESHGW_NODE"], Dir: p.root, Token: p.env["MESHGW_TOKEN"]}
	cfg.Program = filepath.Join(*lab, "meshgw")
	cfg.Args = []string{"--data-dir", p.env["MESHGW_DATA_DIR"]}
	cmd := nodetest.Command(p.c.t, cfg)
	cmd.Env = p.environ()
	p.Node = nodetest.LaunchCommand(p.c.t, cfg, cmd)
	p.WaitReady()
	p.env["MESHGW_ADMIN"] = p.Listen.Admin
}

// status sends a request without a body, and returns the status of the response.
func (p *pod) status(method, url, token string) int {
	p.c.t.Helper()
	r, err := http.NewRequestWithContext(p.c.t.Context(), method, "http://"+url, nil)
	if err != nil {
		p.c.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		p.c.t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// followRotationGuide runs the commands of the guide. Only kubectl exec is replaced, because it needs a kubelet.
func (p *pod) followRotationGuide() {
	p.c.t.Helper()
	guide := repo.Read(p.c.t, "docs/helm.md")
	_, section, _ := strings.Cut(string(guide), "## Rotate the gossip key")
	_, commands, _ := strings.Cut(section, "```sh\n")
	commands, _, _ = strings.Cut(commands, "```")
	const prelude = `set -eo pipefail; cd "$1"
kubectl() { if [ "$1" = exec ]; then shift 3; "$@"; else command kubectl "$@"; fi; }
`
	shell := p.c
	shell.env = append(p.environ(), p.c.env...)
	shell.env = append(shell.env, "PATH="+*lab+":"+clusterProgram(""))
	shell.must("", "bash", "-c", prelude+commands, "bash", p.c.t.TempDir())
}

func rotateKey(c cluster) {
	t := c.t
	key := strings.TrimSpace(c.must("", filepath.Join(*lab, "meshgw"), "keygen"))
	for _, name := range []string{"meshgw", "meshgw-metrics"} { // as the chart's Jobs make them
		c.kubectl("create", "secret", "generic", name,
			fmt.Sprintf("--from-literal=keyring.json=[%q]", key), "--from-literal=token="+rand.Text())
	}
	c.upgrade(currentChart, "settings: {MESHGW_TLS: auto}")
	if out, err := c.newPod("meshgw-0").exec("agent", "--check"); err != nil || out != "the settings are valid\n" {
		t.Errorf("the chart's settings are not valid without a warning: %v\n%s", err, out)
	}

	c.upgrade(currentChart, "metrics: {enabled: true}")
	first := c.newPod("meshgw-0")
	first.start(nil)
	first.Apply("routes: [{name: hello, respond: {status: 204}}]")
	c.newPod("meshgw-1").start(first)
	reader := c.secret("meshgw-metrics", "token")
	if got := first.status("GET", first.Listen.Admin+"/metrics", reader); got != http.StatusOK {
		t.Errorf("Prometheus gets %d for the metrics", got)
	}
	if got := first.status("POST", first.Listen.Admin+"/v1/drain", reader); got != http.StatusForbidden {
		t.Errorf("Prometheus gets %d for a change", got)
	}

	first.followRotationGuide()
	if strings.Contains(c.secret("meshgw", "keyring.json"), key) || c.secret("meshgw", "token") != first.env["MESHGW_TOKEN"] {
		t.Error("the Secret still has the old key, or has lost its token")
	}
	first.mountVolumes()
	added := c.newPod("meshgw-2")
	added.start(first)
	if got := added.status("GET", added.Listen.HTTP, ""); got != http.StatusNoContent {
		t.Errorf("the new pod answers with %d", got)
	}
	poll.Until(t, "the doctor reports only the pod whose mounted Secret is outdated", func() bool {
		out, _ := first.exec("doctor")
		return strings.Contains(out, "eu-meshgw-1: a new node could not join") && !strings.Contains(out, "eu-meshgw-0, eu")
	})
}
