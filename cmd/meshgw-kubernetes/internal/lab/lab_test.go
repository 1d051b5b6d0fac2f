//go:build kubernetes

package lab

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// lab is a running lab.
type lab struct {
	bin        string // folder of the programs
	manifest   string // of the controller
	dir        string // of data and logs
	kubeconfig string
	config     *rest.Config
	client     *kubernetes.Clientset
	objects    client.Client // of the Gateway API, too

	definitions      string // the folder of the Gateway API's custom resources
	sharedNamespaces string // the flag of the controllers
	portOffset       int    // added to the ports of etcd and the API server

	etcd      *exec.Cmd
	apiServer *exec.Cmd
	door      *door // by which the controllers reach the API server
	nodes     []*process
	copies    []*process // of the controller
	started   int        // copies so far
}

// here is the lab of all tests.
var here *lab

func TestMain(m *testing.M) {
	bin := flag.String("lab.bin", "", "folder of etcd, kube-apiserver, kube-controller-manager, echo-basic, meshgw and meshgw-kubernetes")
	definitions := flag.String("lab.definitions", "", "folder of the Gateway API's custom resources")
	manifest := flag.String("lab.manifest", "", "deploy/kubernetes/gateway-api.yaml")
	shared := flag.String("lab.shared-namespaces", "", "--shared-namespaces of the controllers")
	flag.Parse()
	here = &lab{bin: *bin, manifest: *manifest, definitions: *definitions, sharedNamespaces: *shared}
	code, err := runLab(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func runLab(m *testing.M) (code int, err error) {
	if err := enterNamespace(); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if here.dir, err = os.MkdirTemp("", "meshgw-lab-"); err != nil {
		return 0, err
	}
	for _, start := range []func(context.Context) error{
		here.startAPIServer,
		here.startControllerManager,
		func(ctx context.Context) error { return here.define(ctx, here.definitions) },
		func(ctx context.Context) error { return here.define(ctx, filepath.Dir(here.manifest)) },
		(&kubelet{lab: here}).run,
		(&balancer{lab: here}).start,
		here.startMesh,
		here.startControllers,
	} {
		if err := start(ctx); err != nil {
			return 0, fmt.Errorf("%w; logs are in %s", err, here.dir)
		}
	}
	if err := os.Setenv("KUBECONFIG", here.kubeconfig); err != nil {
		return 0, err
	}
	code = m.Run()
	if code != 0 {
		fmt.Println("logs are in", here.dir)
		return code, nil
	}
	cancel()
	stopAll() // running processes would write new files into the directory
	return 0, os.RemoveAll(here.dir)
}

func (l *lab) path(name string) string { return filepath.Join(l.dir, name) }

// command returns a program of bin, whose output goes to a file.
func (l *lab) command(logFile string, env []string, name string, args ...string) (*exec.Cmd, error) {
	processes.Lock()
	defer processes.Unlock()
	out, err := os.OpenFile(l.path(logFile+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(filepath.Join(l.bin, name), args...)
	cmd.Stdout, cmd.Stderr, cmd.Env = out, out, append(os.Environ(), env...)
	return cmd, nil
}

// launch starts a program of bin.
func (l *lab) launch(env []string, name string, args ...string) (*exec.Cmd, error) {
	cmd, err := l.command(name, env, name, args...)
	if err != nil {
		return nil, err
	}
	return cmd, start(cmd)
}
