// Command meshgw-kubernetes connects a mesh with the Gateway API and the Ingresses of Kubernetes: it reads the objects
// of a cluster, and tells the mesh by the admin API of its nodes. No request passes it. Any number of copies may run;
// one of them writes. "meshgw-kubernetes check" says what will be different for Ingresses of ingress-nginx.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/meshgw/meshgw/api"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/controller"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/scale"
)

// controllerName is what a GatewayClass of ours says.
const controllerName = "meshgw.github.io/gateway"

func main() {
	run := run
	if len(os.Args) > 1 && os.Args[1] == "check" {
		run = func() error { return runCheck(os.Args[2:], os.Stdout) }
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "meshgw-kubernetes:", err)
		os.Exit(1)
	}
}

func run() error {
	admin := flag.String("admin", "http://meshgw-gossip:9901", "admin `URL` of the nodes in this cluster; the variable MESHGW_TOKEN has the token, which needs the role source")
	namespace := flag.String("namespace", "meshgw", "`NAMESPACE` of the nodes, where Gateways get their Services")
	nodes := flag.String("nodes", "app.kubernetes.io/name=meshgw", "`LABELS` of the pods of the nodes, as NAME=VALUE,...")
	domain := flag.String("local-services", "", "give each Gateway a Service in its own namespace, too, by which pods reach it: the `DOMAIN` of the cluster, such as cluster.local (default: none)")
	classes := flag.String("ingress-class", "", "serve the Ingresses of these classes, as ingress-nginx does: `NAME,...`, such as nginx (default: none)")
	ingressConfig := flag.String("ingress-config", "", "ConfigMap of ingress-nginx, as `NAMESPACE/NAME`, whose settings hold for these Ingresses")
	publish := flag.Bool("publish-status", false, "write the address of the load balancer into the status of these Ingresses; ingress-nginx must have ended, or both overwrite each other")
	scaler := flag.String("scaler", ":8090", "`ADDRESS` at which the mesh starts and stops Deployments on demand; empty = nowhere")
	flag.Parse() // it has --kubeconfig, too, for use outside the cluster
	selector, err := labels.ConvertSelectorToLabelsMap(*nodes)
	if err != nil {
		return fmt.Errorf("--nodes: %w", err)
	}
	if *domain != "" && len(validation.IsDNS1123Subdomain(*domain)) > 0 {
		return fmt.Errorf("--local-services: expected the domain of the cluster, such as cluster.local, got %q", *domain)
	}
	connections := &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute} // many sets are written at once
	client, err := api.New(*admin, os.Getenv("MESHGW_TOKEN"), &http.Client{Transport: connections})
	if err != nil {
		return fmt.Errorf("--admin: %w", err)
	}
	cluster, err := config.GetConfig()
	if err != nil {
		return err
	}
	cluster.QPS = -1 // the API server itself says when it is too much
	handler := slog.NewJSONHandler(os.Stderr, nil)
	slog.SetDefault(slog.New(handler))
	log.SetLogger(logr.FromSlogHandler(handler))
	klog.SetSlogLogger(slog.Default())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := &controller.Controller{
		Cluster: cluster, Mesh: client, Settings: derive.Settings{Controller: controllerName, Namespace: *namespace, Nodes: selector, LocalDomain: *domain},
		Ingresses: controller.Ingresses{Classes: split(*classes), Config: *ingressConfig, PublishStatus: *publish},
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return controller.Lead(ctx, cluster, *namespace, c.Run) })
	if *scaler != "" {
		group.Go(func() error { return scale.Serve(ctx, cluster, *scaler) })
	}
	return group.Wait()
}

// split returns the names in a list with commas.
func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}
