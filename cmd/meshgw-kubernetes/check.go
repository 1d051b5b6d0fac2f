package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/internal/textfile"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// errClosed is returned if Ingresses have paths that would answer 503.
var errClosed = errors.New("some paths would answer 503")

// runCheck prints by Ingress what will be different from ingress-nginx, for the objects of files or of a cluster.
func runCheck(args []string, out io.Writer) error {
	flags := flag.NewFlagSet("meshgw-kubernetes check", flag.ExitOnError)
	var files fileList
	flags.Var(&files, "f", "`FILE` with Ingresses, and what they refer to, in YAML or JSON; - = standard input; repeatable (default: the whole cluster)")
	classes := flags.String("ingress-class", "nginx", "`NAME,...` of the classes to check in a cluster")
	configMap := flags.String("ingress-config", "", "ConfigMap of ingress-nginx, as `NAMESPACE/NAME`")
	config.RegisterFlags(flags)
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %s: files are given by -f", flags.Arg(0))
	}
	settings := ingress.Settings{Config: *configMap, Settings: derive.Settings{Region: "check"}}
	c := new(ingress.Cluster)
	if len(files) == 0 {
		settings.Classes = split(*classes)
		if err := readCluster(c); err != nil {
			return err
		}
	}
	for _, name := range files {
		if err := readFile(c, name); err != nil {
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

type fileList []string

func (l *fileList) String() string { return strings.Join(*l, ",") }

func (l *fileList) Set(name string) error {
	*l = append(*l, name)
	return nil
}

// readFile adds the objects of a file. Kinds that no Ingress refers to are left out.
func readFile(c *ingress.Cluster, name string) error {
	text, err := os.ReadFile(name)
	if name == "-" {
		text, err = io.ReadAll(os.Stdin)
	}
	if err != nil {
		return err
	}
	if text, err = textfile.DecodeUTF8(text); err != nil { // PowerShell saves what kubectl prints in UTF-16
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
func readCluster(to *ingress.Cluster) error {
	cluster, err := config.GetConfig()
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
		if err := c.List(context.Background(), list); err != nil {
			return fmt.Errorf("list %T: %w", list, err)
		}
	}
	to.Ingresses, to.Services, to.Secrets, to.ConfigMaps = ingresses.Items, services.Items, secrets.Items, configMaps.Items
	return nil
}
