package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/internal/cli"
	"github.com/meshgw/meshgw/internal/textfile"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// errClosed is returned if Ingresses have paths that would answer 503.
var errClosed = errors.New("some paths would answer 503")

func checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Show how Ingresses would be served differently than by ingress-nginx",
		Long: `Show for each Ingress what would be different from ingress-nginx. The command reads the
cluster, or the files that you name, and changes nothing. It exits with 1 if a path
would answer 503.`,
		Example: `  meshgw-kubernetes check --ingress-config ingress-nginx/ingress-nginx-controller
  meshgw-kubernetes check -f ingresses.yaml`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: name files with -f", args[0])
			}
			return nil
		},
	}
	files := cmd.Flags().StringArrayP("file", "f", nil, "YAML or JSON `FILE` with Ingresses and the objects that they refer to, or - for standard input; may be repeated (default: the whole cluster)")
	classes := cmd.Flags().String("ingress-class", "nginx", "`NAME,...` of the classes to check in a cluster")
	configMap := cmd.Flags().String("ingress-config", "", "`NAMESPACE/NAME` of the ingress-nginx ConfigMap")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return runCheck(cmd.Context(), *files, split(*classes), *configMap, cmd.OutOrStdout())
	}
	return cmd
}

// runCheck prints by Ingress what will be different from ingress-nginx, for the objects of files or of a cluster.
func runCheck(ctx context.Context, files, classes []string, configMap string, out io.Writer) error {
	settings := ingress.Settings{Config: configMap, Settings: derive.Settings{Region: "check"}}
	c := new(ingress.Cluster)
	if len(files) == 0 {
		settings.Classes = classes
		if err := readCluster(ctx, c); err != nil {
			return err
		}
	}
	for _, name := range files {
		text, err := readInput(name)
		if err != nil {
			return cli.Usage(err)
		}
		if err := addObjects(c, text); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if len(files) > 0 {
		settings.IsPart = true
		for i := range c.Ingresses {
			settings.Classes = append(settings.Classes, ingress.ClassOf(&c.Ingresses[i]))
		}
	}
	return printCheck(out, c, settings)
}

func printCheck(out io.Writer, c *ingress.Cluster, settings ingress.Settings) error {
	plan := &derive.Plan{Table: new(routetable.Spec), Sets: map[string][]string{}, Secrets: map[string]string{}}
	translator := ingress.Translator{Settings: settings}
	result := translator.Add(plan, c)
	refused := map[string]string{}
	_, problems := routetable.Compile(plan.Table)
	for _, p := range problems.Errors() {
		refused[p.Object] = p.Message
	}
	var text strings.Builder
	for _, n := range result.ConfigNotes() {
		text.WriteString(n.String() + "\n")
	}
	all, same, isClosed := result.Notes(refused), 0, false
	for _, of := range all {
		if len(of.Notes) == 0 {
			same++
			continue
		}
		text.WriteString(of.Ingress.Namespace + "/" + of.Ingress.Name + "\n")
		for _, n := range of.Notes {
			text.WriteString("  " + strings.ReplaceAll(n.String(), "\n", " ") + "\n")
			isClosed = isClosed || n.Closed
		}
	}
	if _, err := fmt.Fprintf(out, "%s%d of %d Ingresses are served as by ingress-nginx\n", text.String(), same, len(all)); err != nil {
		return err
	}
	if isClosed {
		return errClosed
	}
	return nil
}

// readInput reads a file, or standard input if the name is "-".
func readInput(name string) ([]byte, error) {
	if name == "-" {
		return io.ReadAll(os.Stdin)
	}
	return os.ReadFile(name)
}

// addObjects adds the objects in the text of a file. Kinds that no Ingress refers to are left out.
func addObjects(c *ingress.Cluster, text []byte) error {
	text, err := textfile.DecodeUTF8(text) // PowerShell saves what kubectl prints in UTF-16
	if err != nil {
		return err
	}
	for i, document := range bytes.Split(append([]byte("\n"), text...), []byte("\n---")) {
		if err := addDocument(c, document); err != nil {
			return fmt.Errorf("document %d: %w", i+1, err)
		}
	}
	return nil
}

func addDocument(c *ingress.Cluster, document []byte) error {
	var head struct {
		metav1.TypeMeta
		Items []runtime.RawExtension
	}
	if err := yaml.Unmarshal(document, &head); err != nil {
		return err
	}
	switch head.APIVersion + " " + head.Kind {
	case "v1 List":
		for _, item := range head.Items {
			if err := addDocument(c, item.Raw); err != nil {
				return err
			}
		}
	case "networking.k8s.io/v1 Ingress":
		return add(&c.Ingresses, document)
	case "v1 Service":
		return add(&c.Services, document)
	case "v1 Secret":
		if err := add(&c.Secrets, document); err != nil {
			return err
		}
		s := &c.Secrets[len(c.Secrets)-1]
		for key, text := range s.StringData { // as the API server does
			if s.Data == nil {
				s.Data = map[string][]byte{}
			}
			s.Data[key] = []byte(text)
		}
	case "v1 ConfigMap":
		return add(&c.ConfigMaps, document)
	}
	if head.Kind == "Ingress" {
		return fmt.Errorf("%s is too old for today's clusters: expected networking.k8s.io/v1", head.APIVersion)
	}
	return nil
}

func add[T any, O interface {
	*T
	client.Object
}](to *[]T, document []byte) error {
	o := O(new(T))
	if err := yaml.Unmarshal(document, o); err != nil {
		return err
	}
	if o.GetNamespace() == "" {
		o.SetNamespace("default")
	}
	*to = append(*to, *o)
	return nil
}

// readCluster reads what Ingresses and their annotations refer to.
func readCluster(ctx context.Context, to *ingress.Cluster) error {
	cluster, err := clusterConfig()
	if err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), networkingv1.AddToScheme(scheme)); err != nil {
		return err
	}
	c, err := client.New(cluster, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	var (
		ingresses  networkingv1.IngressList
		services   corev1.ServiceList
		secrets    corev1.SecretList
		configMaps corev1.ConfigMapList
	)
	for _, list := range []client.ObjectList{&ingresses, &services, &secrets, &configMaps} {
		if err := c.List(ctx, list); err != nil {
			return fmt.Errorf("list %T: %w", list, err)
		}
	}
	to.Ingresses, to.Services, to.Secrets, to.ConfigMaps = ingresses.Items, services.Items, secrets.Items, configMaps.Items
	return nil
}
