package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/textfile"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// checkInput holds the objects that the check command has read.
type checkInput struct {
	ingress.Cluster
	otherKinds map[string]int // the number of objects of each kind that the translation does not read
	repeated   []string       // objects that occur more than once in the files
	places     map[string]int // the index of each object in the list of its kind
}

// readFiles reads the objects in files. The name "-" is standard input.
func readFiles(names []string) (*checkInput, error) {
	in := &checkInput{otherKinds: map[string]int{}, places: map[string]int{}}
	for _, name := range names {
		read := os.ReadFile
		if name == "-" {
			read = func(string) ([]byte, error) { return io.ReadAll(os.Stdin) }
		}
		text, err := read(name)
		if err != nil {
			return nil, cli.Usage(err)
		}
		if err := in.addFile(text); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return in, nil
}

func (in *checkInput) addFile(text []byte) error {
	text, err := textfile.DecodeUTF8(text) // PowerShell saves the output of kubectl in UTF-16
	if err != nil {
		return err
	}
	documents, err := splitDocuments(text)
	if err != nil {
		return fmt.Errorf("document %d: %w", len(documents)+1, err)
	}
	for i, document := range documents {
		if err := in.addDocument(document, metav1.TypeMeta{}); err != nil {
			return fmt.Errorf("document %d: %w", i+1, err)
		}
	}
	return nil
}

// splitDocuments splits a sequence of JSON values, or else a YAML stream. After an error it returns the documents before it.
func splitDocuments(text []byte) (all [][]byte, err error) {
	for values := json.NewDecoder(bytes.NewReader(text)); err == nil; {
		var value json.RawMessage
		if err = values.Decode(&value); err == nil {
			all = append(all, value)
		}
	}
	if errors.Is(err, io.EOF) {
		return all, nil
	}
	// A YAML parser would ignore what follows the first value.
	if len(all) > 0 && !bytes.Contains(text, []byte("\n---")) {
		return all, err
	}
	all = nil
	for documents := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))); ; {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return all, err
		}
		all = append(all, document)
	}
}

// addDocument adds an object, or the items of a list. The API server leaves out the kind in the items of a list such as
// IngressList, so implied is the kind of a document that names none.
func (in *checkInput) addDocument(document []byte, implied metav1.TypeMeta) error {
	converted, err := yaml.YAMLToJSONStrict(document)
	if err != nil || string(converted) == "null" {
		return err
	}
	var head struct {
		metav1.TypeMeta
		Items json.RawMessage
	}
	if converted[0] == '[' {
		return in.addItems(converted, implied)
	}
	if err := json.Unmarshal(converted, &head); err != nil {
		return errors.New("expected a Kubernetes object with apiVersion and kind")
	}
	kind := cmp.Or(head.Kind, implied.Kind)
	version := cmp.Or(head.APIVersion, implied.APIVersion)
	if itemKind, isList := strings.CutSuffix(kind, "List"); isList && head.Items != nil {
		return in.addItems(head.Items, metav1.TypeMeta{APIVersion: version, Kind: itemKind})
	}
	return in.addObject(version, kind, document)
}

func (in *checkInput) addItems(list []byte, implied metav1.TypeMeta) error {
	var items []json.RawMessage
	if err := json.Unmarshal(list, &items); err != nil {
		return errors.New("items: expected a list")
	}
	for i, item := range items {
		if err := in.addDocument(item, implied); err != nil {
			return fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	return nil
}

func (in *checkInput) addObject(version, kind string, document []byte) error {
	switch version + " " + kind {
	case "networking.k8s.io/v1 Ingress":
		return cmp.Or(checkSpec(document), add(in, kind, &in.Ingresses, document))
	case "networking.k8s.io/v1 IngressClass":
		return add(in, kind, &in.IngressClasses, document)
	case "discovery.k8s.io/v1 EndpointSlice":
		return add(in, kind, &in.Slices, document)
	case "v1 Service":
		return add(in, kind, &in.Services, document)
	case "v1 Secret":
		return add(in, kind, &in.Secrets, document)
	case "v1 ConfigMap":
		return add(in, kind, &in.ConfigMaps, document)
	}
	switch {
	case kind == "" || version == "":
		return errors.New("expected a Kubernetes object with apiVersion and kind")
	case strings.EqualFold(kind, "Ingress") && hasIngressGroup(version):
		return fmt.Errorf("current clusters do not accept %s %s: expected networking.k8s.io/v1 Ingress", version, kind)
	}
	in.otherKinds[kind]++
	return nil
}

// hasIngressGroup reports whether an apiVersion may be meant for an Ingress of Kubernetes itself.
func hasIngressGroup(version string) bool {
	group, _, _ := strings.Cut(version, "/")
	return slices.Contains([]string{"extensions", "networking.k8s.io", "v1"}, group)
}

// checkSpec returns an error if the spec of an Ingress has an unknown field, because a misplaced field would hide paths.
func checkSpec(document []byte) error {
	var ing struct{ Spec json.RawMessage }
	if err := yaml.Unmarshal(document, &ing); err != nil {
		return err
	}
	return yaml.UnmarshalStrict(ing.Spec, new(networkingv1.IngressSpec))
}

// add adds an object as kubectl apply would: a later object replaces an earlier object with the same name.
func add[T any, O interface {
	*T
	client.Object
}](in *checkInput, kind string, to *[]T, document []byte) error {
	o := O(new(T))
	if err := yaml.Unmarshal(document, o); err != nil {
		return err
	}
	o.SetNamespace(cmp.Or(o.GetNamespace(), "default"))
	if secret, isSecret := any(o).(*corev1.Secret); isSecret {
		for key, text := range secret.StringData {
			if secret.Data == nil {
				secret.Data = map[string][]byte{}
			}
			secret.Data[key] = []byte(text)
		}
	}
	name := kind + " " + o.GetNamespace() + "/" + o.GetName()
	if i, isRepeated := in.places[name]; isRepeated {
		(*to)[i] = *o
		in.repeated = append(in.repeated, name)
		return nil
	}
	in.places[name] = len(*to)
	*to = append(*to, *o)
	return nil
}

// readCluster reads the Ingresses of the cluster and the objects that they can refer to.
func readCluster(ctx context.Context) (*checkInput, error) {
	cluster, err := clusterConfig()
	if err != nil {
		return nil, err
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), networkingv1.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	c, err := client.New(cluster, client.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	var (
		ingresses  networkingv1.IngressList
		classes    networkingv1.IngressClassList
		services   corev1.ServiceList
		secrets    corev1.SecretList
		configMaps corev1.ConfigMapList
	)
	for _, list := range []client.ObjectList{&ingresses, &classes, &services, &secrets, &configMaps} {
		if err := c.List(ctx, list); err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
	}
	return &checkInput{Cluster: ingress.Cluster{
		Ingresses:      ingresses.Items,
		IngressClasses: classes.Items,
		Services:       services.Items,
		Secrets:        secrets.Items,
		ConfigMaps:     configMaps.Items,
	}}, nil
}
