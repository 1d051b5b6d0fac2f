// Command meshgw-kubernetes is the Kubernetes controller of meshgw. It translates a cluster's Gateway API objects and
// Ingresses into routes, and writes them to the admin API of the nodes. Requests do not pass through it. Any number of
// replicas can run, and only the elected leader writes.
//
// "meshgw-kubernetes check" reports how meshgw would serve Ingresses differently than ingress-nginx.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/controller"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/monitor"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/scale"
)

func main() { cli.Main(run) }

// run runs the command in args until it ends or ctx ends, and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := rootCommand()
	err := cli.Execute(ctx, root, args, stdout, stderr)
	return cli.Report(stderr, root.Name(), err)
}

// settings are the flags of the controller.
type settings struct {
	admin, namespace, nodes string
	localDomain             string
	ingresses               ingressFlags
	services                serviceFlags
	controllerName, metrics string
	publishStatus           bool
	http3                   bool
	scaler                  string
	sharedNamespaces        string
}

func rootCommand() *cobra.Command {
	var s settings
	root := &cobra.Command{
		Use:   "meshgw-kubernetes",
		Short: "Serve the Gateway API and the Ingresses of a Kubernetes cluster",
		Long: `meshgw-kubernetes is the Kubernetes controller of meshgw. It translates the cluster's Gateway
API objects and Ingresses into routes, and writes them to the admin API of the nodes.
Requests do not pass through it. You can run any number of replicas.

` + cli.ExitCodesHelp,
		Example: `  meshgw-kubernetes --namespace meshgw --admin http://meshgw-admin:9901
  meshgw-kubernetes check --kubeconfig ~/.kube/config`,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.runController(cmd.Context()) },
	}
	flags := root.Flags()
	flags.StringVar(
		&s.admin,
		"admin",
		"http://meshgw-gossip:9901",
		"admin `URL` of the nodes in this cluster; set MESHGW_TOKEN to a token with the role source",
	)
	flags.StringVar(
		&s.namespace,
		"namespace",
		"meshgw",
		"`NAMESPACE` of the nodes, in which Gateways get their Services",
	)
	flags.StringVar(
		&s.nodes,
		"nodes",
		"app.kubernetes.io/name=meshgw",
		"`LABELS` of the nodes' pods, as NAME=VALUE,...",
	)
	flags.StringVar(
		&s.localDomain,
		"local-services",
		"",
		"`DOMAIN` of the cluster, such as cluster.local; if set, each Gateway also gets a Service in its own namespace, for pods to use",
	)
	flags.StringVar(
		&s.controllerName,
		"controller-name",
		derive.DefaultController,
		"serve the GatewayClasses with this controller `NAME`; each installation in a cluster needs its own",
	)
	flags.StringVar(
		&s.metrics,
		"metrics",
		"",
		"`ADDRESS` for /healthz, /readyz and the Prometheus metrics at /metrics, such as :9902 (default: none)",
	)
	flags.StringVar(
		&s.sharedNamespaces,
		"shared-namespaces",
		"",
		"namespaces whose annotated Services fail over between clusters, as `NAME,...` or * for all; each must have the same owner in all clusters (default: none)",
	)
	s.ingresses.register(root, "")
	s.services.register(root)
	flags.BoolVar(
		&s.http3,
		"http3",
		false,
		"also serve HTTP/3 on the HTTPS ports of Gateways and Ingresses; their load balancers must support TCP and UDP on one port",
	)
	flags.BoolVar(
		&s.publishStatus,
		"publish-status",
		false,
		"write the load balancer's address into the status of these Ingresses; stop ingress-nginx first, or the two overwrite each other",
	)
	flags.StringVar(
		&s.scaler,
		"scaler",
		":8090",
		"`ADDRESS` at which the mesh starts and stops Deployments on demand; an empty value turns this off",
	)

	kubeconfig := flag.Lookup(config.KubeconfigFlagName) // controller-runtime registers and reads this flag
	kubeconfig.Usage = "kubeconfig `FILE`, for use outside the cluster (default: KUBECONFIG, the pod's service account, or ~/.kube/config)"
	root.PersistentFlags().AddGoFlag(kubeconfig)
	root.AddCommand(checkCommand())
	return cli.Program(root)
}

// newController returns a controller without its connections, or an error if a flag is not valid.
func (s *settings) newController() (*controller.Controller, error) {
	selector, err := labels.ConvertSelectorToLabelsMap(s.nodes)
	if err != nil {
		return nil, fmt.Errorf("--nodes: %w", err)
	}
	if s.localDomain != "" && len(validation.IsDNS1123Subdomain(s.localDomain)) > 0 {
		return nil, fmt.Errorf(
			"--local-services: expected the domain of the cluster, such as cluster.local, got %q",
			s.localDomain,
		)
	}
	if len(validation.IsDomainPrefixedPath(field.NewPath("name"), s.controllerName)) > 0 {
		return nil, fmt.Errorf(
			"--controller-name: expected DOMAIN/PATH, such as example.com/internal, got %q",
			s.controllerName,
		)
	}
	c := &controller.Controller{
		Settings: derive.Settings{
			Controller:  s.controllerName,
			Namespace:   s.namespace,
			Nodes:       selector,
			LocalDomain: s.localDomain,
			HTTP3:       s.http3,
		},
		Monitor:   monitor.New(),
		Ingresses: controller.Ingresses{PublishStatus: s.publishStatus},
	}
	if c.Settings.SharedNamespaces, err = readSharedNamespaces(s.sharedNamespaces); err != nil {
		return nil, err
	}
	if c.Settings.Service, err = s.services.readAll(); err != nil {
		return nil, err
	}
	shared, err := s.ingresses.read()
	if err != nil {
		return nil, err
	}
	c.Groups, err = s.services.readGroups(shared, c.Settings)
	return c, err
}

// readSharedNamespaces returns the entries of --shared-namespaces.
func readSharedNamespaces(list string) ([]string, error) {
	names := split(list)
	for _, name := range names {
		if name != derive.AllNamespaces && len(validation.IsDNS1123Label(name)) > 0 {
			return nil, fmt.Errorf("--shared-namespaces: expected the name of a namespace, or * for all, got %q", name)
		}
	}
	return names, nil
}

func (s *settings) runController(ctx context.Context) error {
	c, err := s.newController()
	if err != nil {
		return cli.Usage(err)
	}
	// Many sets are written at once.
	connections := &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute}
	client, err := api.New(s.admin, os.Getenv("MESHGW_TOKEN"), &http.Client{Transport: connections})
	if err != nil {
		return cli.Usage(fmt.Errorf("--admin: %w", err))
	}
	cluster, err := clusterConfig()
	if err != nil {
		return err
	}
	cluster.QPS = -1 // the API server does its own rate limiting
	handler := slog.NewJSONHandler(os.Stderr, nil)
	slog.SetDefault(slog.New(handler))
	log.SetLogger(logr.FromSlogHandler(handler))
	klog.SetSlogLogger(slog.Default())
	c.Cluster = cluster
	c.Mesh = client
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return controller.Lead(ctx, cluster, c.Settings, c.Run) })
	if s.metrics != "" {
		group.Go(func() error { return c.Monitor.Serve(ctx, s.metrics) })
	}
	if s.scaler != "" {
		group.Go(func() error { return scale.Serve(ctx, cluster, s.scaler) })
	}
	return group.Wait()
}

// clusterConfig returns the address and the credentials of the Kubernetes API server.
func clusterConfig() (*rest.Config, error) {
	cluster, err := config.GetConfig()
	if err != nil {
		return nil, cli.Usage(fmt.Errorf("find the cluster (use --kubeconfig or KUBECONFIG outside a pod): %w", err))
	}
	return cluster, nil
}

// split returns the names in a comma-separated list.
func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}
