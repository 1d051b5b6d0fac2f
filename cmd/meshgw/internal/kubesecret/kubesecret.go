// Package kubesecret creates Secrets in the Kubernetes cluster in which this process runs.
package kubesecret

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
)

const (
	// accountDir has what Kubernetes gives each pod with a service account.
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	timeout    = 30 * time.Second
	maxAnswer  = 64 << 10
)

// Cluster is the API server of a cluster, for one namespace.
type Cluster struct {
	url    string // the URL of the namespace's secrets
	token  string
	client *http.Client
}

// InPod returns the cluster of the pod that this process runs in.
func InPod() (*Cluster, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	port := os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New(
			"this is no pod of Kubernetes: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set",
		)
	}
	return Open("https://"+net.JoinHostPort(host, port), accountDir)
}

// Open returns the cluster with an API server, given the files of a service account.
func Open(server, account string) (*Cluster, error) {
	token, err := os.ReadFile(filepath.Join(account, "token"))
	if err != nil {
		return nil, fmt.Errorf("read the service account: %w", err)
	}
	namespace, err := os.ReadFile(filepath.Join(account, "namespace"))
	if err != nil {
		return nil, fmt.Errorf("read the service account: %w", err)
	}
	roots, err := pemfile.Pool(filepath.Join(account, "ca.crt"), os.ReadFile)
	if err != nil {
		return nil, fmt.Errorf("read the service account: %w", err)
	}
	return &Cluster{
		url:   server + "/api/v1/namespaces/" + strings.TrimSpace(string(namespace)) + "/secrets",
		token: strings.TrimSpace(string(token)),
		client: &http.Client{
			Timeout:   timeout,
			Transport: &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}},
		},
	}, nil
}

// annotations keep a secret when the release is deleted that had it in its chart, by Helm
// or by Argo CD.
func annotations() map[string]string {
	return map[string]string{
		"helm.sh/resource-policy":         "keep",
		"argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
	}
}

// Keep makes a secret unless there is one with this name, whose data it leaves as they are.
// It reports which.
func (c *Cluster) Keep(ctx context.Context, name string, data map[string][]byte) (made bool, err error) {
	status, err := c.send(ctx, http.MethodPost, "", "application/json", map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": data,
		"metadata": map[string]any{"name": name, "annotations": annotations()},
	})
	if status != http.StatusConflict {
		return err == nil, err
	}
	patch := map[string]any{"metadata": map[string]any{"annotations": annotations()}}
	_, err = c.send(ctx, http.MethodPatch, "/"+name, "application/merge-patch+json", patch)
	return false, err
}

func (c *Cluster) send(ctx context.Context, method, path, kind string, object any) (status int, err error) {
	body, err := json.Marshal(object)
	if err != nil {
		return 0, err
	}
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", kind)
	response, err := c.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close() //nolint:errcheck // it was read
	var answer struct{ Message string }
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err == nil && response.StatusCode/100 != 2 {
		_ = json.Unmarshal(text, &answer) // else the status says it
		err = fmt.Errorf("the API server responds with %s: %.300s", response.Status, answer.Message)
	}
	return response.StatusCode, err
}
