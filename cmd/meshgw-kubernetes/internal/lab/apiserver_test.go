//go:build kubernetes

package lab

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/test/poll"
)

const (
	adminToken = "lab-admin"

	controllerToken = "lab-controller" // of its service account
)

func (l *lab) apiPort() int { return 6443 + l.portOffset }

func (l *lab) apiURL() string { return fmt.Sprintf("https://127.0.0.1:%d", l.apiPort()) }

func (l *lab) etcdURL() string { return fmt.Sprintf("http://127.0.0.1:%d", 2379+l.portOffset) }

// startAPIServer serves the Kubernetes API.
func (l *lab) startAPIServer(ctx context.Context) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(private)
	if err != nil {
		return err
	}
	l.kubeconfig = l.path("kubeconfig")
	for path, text := range map[string]string{
		l.path("accounts.key"): string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})),
		l.path("tokens.csv"):   adminToken + ",admin,admin,system:masters\n" + controllerToken + ",system:serviceaccount:meshgw:meshgw-kubernetes,controller\n",
		l.kubeconfig: fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: lab,
  clusters: [{name: lab, cluster: {server: %q, insecure-skip-tls-verify: true}}],
  users: [{name: lab, user: {token: %s}}], contexts: [{name: lab, context: {cluster: lab, user: lab}}]}
`, l.apiURL(), adminToken),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return err
		}
	}
	l.etcd, err = l.launch(nil, "etcd", "--data-dir="+l.path("etcd"), "--unsafe-no-fsync", "--log-level=error",
		"--listen-client-urls="+l.etcdURL(), "--advertise-client-urls="+l.etcdURL(),
		fmt.Sprintf("--listen-peer-urls=http://127.0.0.1:%d", 2380+l.portOffset))
	if err != nil {
		return err
	}
	if err := l.runAPIServer(); err != nil {
		return err
	}
	l.config = &rest.Config{Host: l.apiURL(), BearerToken: adminToken, QPS: 500, Burst: 1000, TLSClientConfig: rest.TLSClientConfig{Insecure: true}}
	if l.client, err = kubernetes.NewForConfig(l.config); err != nil {
		return err
	}
	return l.awaitAPIServer(ctx)
}

// startControllerManager starts the controllers that turn Deployments into pods and EndpointSlices.
func (l *lab) startControllerManager(context.Context) error {
	_, err := l.launch(nil, "kube-controller-manager",
		"--kubeconfig="+l.kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--controllers=deployment-controller,replicaset-controller,endpointslice-controller,namespace-controller,garbage-collector-controller")
	return err
}

// runAPIServer starts the API server itself, which has its data in etcd.
func (l *lab) runAPIServer() (err error) {
	l.apiServer, err = l.launch(nil, "kube-apiserver",
		"--etcd-servers="+l.etcdURL(), "--bind-address=127.0.0.1", "--advertise-address="+nodeAddress, fmt.Sprint("--secure-port=", l.apiPort()), "--cert-dir="+l.path("certs"),
		"--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file="+l.path("accounts.key"), "--service-account-signing-key-file="+l.path("accounts.key"),
		"--token-auth-file="+l.path("tokens.csv"), "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
		"--disable-admission-plugins=ServiceAccount", "--endpoint-reconciler-type=none",
	)
	return err
}

func (l *lab) awaitAPIServer(ctx context.Context) error {
	return poll.Wait(ctx, 5*time.Minute, "the API server is ready", func() error {
		return l.client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	})
}

// define installs the custom resources of all files in a folder.
func (l *lab) define(ctx context.Context, folder string) error {
	files, err := filepath.Glob(filepath.Join(folder, "*.yaml"))
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fmt.Errorf("%s has no resource definitions", folder)
	}
	c, err := clientset.NewForConfig(l.config)
	if err != nil {
		return err
	}
	definitions := c.ApiextensionsV1().CustomResourceDefinitions()
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(text, &crd); err != nil || crd.Kind != "CustomResourceDefinition" {
			continue
		}
		if _, err := definitions.Create(ctx, &crd, metav1.CreateOptions{}); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		if err := poll.Wait(ctx, time.Minute, crd.Name+" is served", func() error {
			now, err := definitions.Get(ctx, crd.Name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			for _, c := range now.Status.Conditions {
				if c.Type == apiextensionsv1.Established && c.Status == apiextensionsv1.ConditionTrue {
					return nil
				}
			}
			return fmt.Errorf("not yet")
		}); err != nil {
			return err
		}
	}
	return nil
}
