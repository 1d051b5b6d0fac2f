//go:build kubernetes

package lab

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/test/poll"
)

const (
	nodes         = 2
	programToken  = "token-of-the-controller"
	operatorToken = "token-of-the-operator"
	className     = "meshgw"
)

// nodeAt is the address of node i, from 1.
func nodeAt(i int) string { return fmt.Sprintf("10.245.0.%d", i) }

// startMesh starts the nodes.
func (l *lab) startMesh(ctx context.Context) error {
	tokens := l.path("tokens")
	if err := os.WriteFile(tokens, []byte("kubernetes source "+programToken+"\noperator write "+operatorToken+"\n"), 0o600); err != nil {
		return err
	}
	if err := runAll(filepath.Join(l.bin, "meshgw") + " keygen --keyring " + l.path("keyring.json")); err != nil {
		return err
	}
	for i := 1; i <= nodes; i++ {
		at, name := nodeAt(i), fmt.Sprintf("node-%d", i)
		node, err := l.command(name, nil, "meshgw", "agent", "--node", name, "--region", "lab", "--data-dir", l.path(name), "--admin", ":9901",
			"--admin-tokens", tokens, "--advertise", at, "--keyring", l.path("keyring.json"), "--join", nodeAt(1)+":7946")
		if err != nil {
			return err
		}
		if err := startAt(node, fmt.Sprintf("node%d", i), at); err != nil {
			return err
		}
		l.nodes = append(l.nodes, &process{node, name})
		if err := poll.Wait(ctx, time.Minute, name+" is there", func() error {
			resp, err := http.Get("http://" + at + ":9901/healthz")
			if err == nil {
				err = resp.Body.Close()
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// connect creates the client for objects. The definitions must be installed first.
func (l *lab) connect() (err error) {
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		return err
	}
	if err := gateway.Install(scheme); err != nil {
		return err
	}
	l.objects, err = client.New(l.config, client.Options{Scheme: scheme})
	return err
}

// startControllers starts two copies of the controller, and makes its GatewayClass.
func (l *lab) startControllers(ctx context.Context) (err error) {
	if err := l.connect(); err != nil {
		return err
	}
	if err := l.install(ctx); err != nil {
		return err
	}
	if l.door, err = openDoor(l); err != nil {
		return err
	}
	for range 2 {
		if err := l.startController(); err != nil {
			return err
		}
	}
	class := &gateway.GatewayClass{ObjectMeta: metav1.ObjectMeta{Name: className}, Spec: gateway.GatewayClassSpec{ControllerName: "meshgw.github.io/gateway"}}
	if err := l.objects.Create(ctx, class); err != nil {
		return err
	}
	return poll.Wait(ctx, time.Minute, "the GatewayClass is accepted", func() error {
		if err := l.objects.Get(ctx, client.ObjectKeyFromObject(class), class); err != nil {
			return err
		}
		if len(class.Status.SupportedFeatures) == 0 {
			return fmt.Errorf("it has the status %+v", class.Status)
		}
		return nil
	})
}

// install makes the objects of the manifest that users have, but for the Deployment: its pods are only checked, by the
// policy restricted.
func (l *lab) install(ctx context.Context) error {
	if err := l.objects.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name: "meshgw", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
	}}); err != nil {
		return err
	}
	text, err := os.ReadFile(l.manifest)
	if err != nil {
		return err
	}
	for _, name := range []string{"ingress.yaml", "local-services.yaml"} {
		more, err := os.ReadFile(filepath.Join(filepath.Dir(l.manifest), name))
		if err != nil {
			return err
		}
		text = slices.Concat(text, []byte("\n---\n"), more)
	}
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		o := new(unstructured.Unstructured)
		if err := yaml.Unmarshal(document, &o.Object); err != nil {
			return fmt.Errorf("%s: %w", l.manifest, err)
		}
		var options []client.CreateOption
		if template, isDeployment, _ := unstructured.NestedMap(o.Object, "spec", "template"); isDeployment {
			o.Object = template
			o.SetAPIVersion("v1")
			o.SetKind("Pod")
			o.SetNamespace("meshgw")
			o.SetName("check")
			options = []client.CreateOption{client.DryRunAll}
		}
		if err := l.objects.Create(ctx, o, options...); err != nil {
			return fmt.Errorf("%s: %w", l.manifest, err)
		}
	}
	return nil
}

// process is a node or a copy of the controller.
type process struct {
	*exec.Cmd
	name string // of its log
}

func (l *lab) startController() error {
	l.started++
	name := fmt.Sprintf("controller-%d", l.started)
	cmd, err := l.command(name, []string{"KUBECONFIG=" + l.door.kubeconfig, "MESHGW_TOKEN=" + programToken}, "meshgw-kubernetes", "--admin", "http://"+nodeAt(1)+":9901",
		"--ingress-class", "nginx", "--publish-status", "--local-services", "cluster.local", "--shared-namespaces", l.sharedNamespaces,
		"--scaler", "") // the copies share their addresses with each other and with the load balancers
	if err != nil {
		return err
	}
	l.copies = append(l.copies, &process{cmd, name})
	return start(cmd)
}
