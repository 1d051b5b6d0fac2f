// Package scale serves the HTTP endpoint that the nodes call to start and stop the Deployment of an upstream with on_demand.
package scale

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	apps "k8s.io/client-go/kubernetes/typed/apps/v1"
	"k8s.io/client-go/rest"
)

// Annotation marks a Deployment that may be scaled. Its value is the number of pods to start.
const Annotation = "meshgw.github.io/on-demand"

var errNotAllowed = errors.New("the Deployment has no annotation " + Annotation + " with a number of pods")

// Serve answers calls at an address until ctx ends.
func Serve(ctx context.Context, cluster *rest.Config, address string) error {
	client, err := apps.NewForConfig(cluster)
	if err != nil {
		return err
	}
	server := &http.Server{
		Addr:        address,
		Handler:     Handler(client),
		ReadTimeout: 10 * time.Second,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("answer calls that scale Deployments: %w", err)
	}
	return nil
}

// Handler answers POST /NAMESPACE/DEPLOYMENT/up and /down.
func Handler(client apps.DeploymentsGetter) http.Handler {
	calls := http.NewServeMux()
	for call, isUp := range map[string]bool{"up": true, "down": false} {
		calls.HandleFunc("POST /{namespace}/{name}/"+call, func(w http.ResponseWriter, r *http.Request) {
			namespace := r.PathValue("namespace")
			name := r.PathValue("name")
			err := scale(r.Context(), client, namespace, name, isUp)
			if err == nil {
				w.WriteHeader(http.StatusNoContent)
				return
			}
			slog.Error("could not scale a Deployment", "namespace", namespace, "name", name, "call", call, "error", err)
			http.Error(w, err.Error(), statusOf(err))
		})
	}
	return calls
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errNotAllowed):
		return http.StatusForbidden
	case apierrors.IsNotFound(err):
		return http.StatusNotFound
	}
	return http.StatusBadGateway
}

// scale starts a Deployment that has no pods, or scales a Deployment to zero.
func scale(ctx context.Context, client apps.DeploymentsGetter, namespace, name string, isUp bool) error {
	deployments := client.Deployments(namespace)
	d, err := deployments.Get(ctx, name, meta.GetOptions{})
	if err != nil {
		return err
	}
	pods, err := strconv.ParseInt(d.Annotations[Annotation], 10, 32)
	if err != nil || pods < 1 {
		return errNotAllowed
	}
	runs := d.Spec.Replicas == nil || *d.Spec.Replicas > 0
	if runs == isUp {
		return nil // even if an autoscaler has added more pods
	}
	if !isUp {
		pods = 0
	}
	patch, err := json.Marshal(map[string]any{"spec": map[string]any{"replicas": pods}})
	if err != nil {
		return err
	}
	if _, err = deployments.Patch(ctx, name, types.MergePatchType, patch, meta.PatchOptions{}, "scale"); err == nil {
		slog.Info("scaled a Deployment", "namespace", namespace, "name", name, "pods", pods)
	}
	return err
}
