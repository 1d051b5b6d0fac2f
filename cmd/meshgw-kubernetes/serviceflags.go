package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/controller"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// maxSeparate keeps the HTTP ports of separate classes, from 19081, well below the HTTPS ports.
const maxSeparate = 100

// serviceFlags are the flags about the Services that the controller generates. Their values are JSON or YAML, with the
// keys of the Helm chart's values.
type serviceFlags struct {
	all, ingress string
	separate     []string
}

// separateClass is the value of --separate-ingress.
type separateClass struct {
	Class              string                `json:"class"`
	Config             string                `json:"config"`
	DefaultCertificate string                `json:"defaultCertificate"`
	DefaultBackend     string                `json:"defaultBackend"`
	SSLPassthrough     bool                  `json:"sslPassthrough"`
	TCPServices        string                `json:"tcpServices"`
	Service            derive.ServiceOptions `json:"service"`
}

func (f *serviceFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(
		&f.all,
		"service",
		"",
		"`JSON` object with the type, externalTrafficPolicy, loadBalancerClass, loadBalancerSourceRanges and annotations of all generated Services",
	)
	flags.StringVar(
		&f.ingress,
		"ingress-service",
		"",
		"`JSON` object like --service, and with loadBalancerIP, for the Service of --ingress-class",
	)
	flags.StringArrayVar(
		&f.separate,
		"separate-ingress",
		nil,
		"`JSON` object for an Ingress class with its own load balancer, with the keys class, config, defaultCertificate, defaultBackend, sslPassthrough, tcpServices and service; may be repeated",
	)
}

// readAll returns the value of --service.
func (f *serviceFlags) readAll() (derive.ServiceOptions, error) {
	options, err := readServiceOptions(f.all)
	if err == nil && options.LoadBalancerIP != "" {
		err = errors.New(
			"loadBalancerIP: Services cannot share an address: use --ingress-service, or spec.addresses of a Gateway",
		)
	}
	if err != nil {
		return options, fmt.Errorf("--service: %w", err)
	}
	return options, nil
}

// readGroups returns a group for each load balancer of Ingresses. shared has the classes of --ingress-class.
func (f *serviceFlags) readGroups(
	shared ingress.Options,
	settings derive.Settings,
) (groups []controller.IngressGroup, err error) {
	service, err := readServiceOptions(f.ingress)
	switch {
	case err != nil:
		return nil, fmt.Errorf("--ingress-service: %w", err)
	case len(shared.Classes) > 0:
		groups = append(groups, controller.IngressGroup{Options: shared, Balancer: ingress.Balancer{Service: service}})
	case f.ingress != "":
		return nil, errors.New("--ingress-service: needs --ingress-class")
	case shared.TCPServices != "":
		return nil, errors.New("--tcp-services-configmap: needs --ingress-class, whose load balancer gets the ports")
	}
	if len(f.separate) > maxSeparate {
		return nil, fmt.Errorf("--separate-ingress: expected at most %d classes, got %d", maxSeparate, len(f.separate))
	}
	services := map[string]bool{}
	for _, text := range f.separate {
		g, err := readSeparate(text)
		if err != nil {
			return nil, fmt.Errorf("--separate-ingress: %w", err)
		}
		class := g.Balancer.Separate
		name := (&ingress.Settings{Settings: settings, Balancer: g.Balancer}).ServiceName()
		switch {
		case len(validation.IsDNS1123Subdomain(class))+len(validation.IsDNS1035Label(name)) > 0:
			return nil, fmt.Errorf(
				"--separate-ingress: class: expected the name of an IngressClass that is short enough for the name of a Service, got %q",
				class,
			)
		case services[name] || slices.Contains(shared.Classes, class):
			return nil, fmt.Errorf("--separate-ingress: class: %s has a load balancer already", class)
		}
		services[name] = true
		groups = append(groups, g)
	}
	return groups, nil
}

func readSeparate(text string) (g controller.IngressGroup, err error) {
	var s separateClass
	if err := yaml.UnmarshalStrict([]byte(text), &s); err != nil {
		return g, err
	}
	references := [][2]string{
		{"config", s.Config},
		{"defaultCertificate", s.DefaultCertificate},
		{"defaultBackend", s.DefaultBackend},
		{"tcpServices", s.TCPServices},
	}
	for _, key := range references {
		if namespace, name, _ := strings.Cut(key[1], "/"); key[1] != "" && (namespace == "" || name == "") {
			return g, fmt.Errorf("%s: expected NAMESPACE/NAME, got %q", key[0], key[1])
		}
	}
	if err := s.Service.Validate(); err != nil {
		return g, fmt.Errorf("service.%w", err)
	}
	return controller.IngressGroup{
		Options: ingress.Options{
			Classes:            []string{s.Class},
			Config:             s.Config,
			DefaultCertificate: s.DefaultCertificate,
			DefaultBackend:     s.DefaultBackend,
			SSLPassthrough:     s.SSLPassthrough,
			TCPServices:        s.TCPServices,
		},
		Balancer: ingress.Balancer{Separate: s.Class, Service: s.Service},
	}, nil
}

func readServiceOptions(text string) (options derive.ServiceOptions, err error) {
	if err := yaml.UnmarshalStrict([]byte(text), &options); err != nil {
		return options, err
	}
	return options, options.Validate()
}
