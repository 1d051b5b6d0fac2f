package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// ingressFlags are the flags about Ingresses, which the controller and the check command share.
type ingressFlags struct {
	options ingress.Options
	classes string
}

func (f *ingressFlags) register(cmd *cobra.Command, defaultClasses string) {
	flags := cmd.Flags()
	flags.StringVar(
		&f.classes,
		"ingress-class",
		defaultClasses,
		"serve the Ingresses of these classes as ingress-nginx does: `NAME,...`, such as nginx",
	)
	flags.StringVar(
		&f.options.Config,
		"ingress-config",
		"",
		"`NAMESPACE/NAME` of the ingress-nginx ConfigMap whose settings apply to these Ingresses",
	)
	flags.BoolVar(
		&f.options.WithoutClass,
		"watch-ingress-without-class",
		false,
		"also serve Ingresses that name no class, even if the default IngressClass is not among the classes",
	)
	flags.StringVar(
		&f.options.DefaultCertificate,
		"default-ssl-certificate",
		"",
		"`NAMESPACE/NAME` of the TLS Secret for hosts of Ingresses that have no certificate (default: a self-signed certificate)",
	)
	flags.StringVar(
		&f.options.DefaultBackend,
		"default-backend-service",
		"",
		"`NAMESPACE/NAME` of the Service for custom-http-errors and for requests that no Ingress matches",
	)
	flags.BoolVar(
		&f.options.SSLPassthrough,
		"enable-ssl-passthrough",
		false,
		"pass TLS connections through to the Service for hosts with the annotation ssl-passthrough",
	)
	flags.StringVar(
		&f.options.TCPServices,
		"tcp-services-configmap",
		"",
		"`NAMESPACE/NAME` of the ConfigMap that maps TCP ports of the Ingresses' load balancer to Services",
	)
}

// read returns the options, or an error if a flag is not valid.
func (f *ingressFlags) read() (ingress.Options, error) {
	options := f.options
	options.Classes = split(f.classes)
	for _, flag := range [][2]string{
		{"ingress-config", options.Config},
		{"default-ssl-certificate", options.DefaultCertificate},
		{"default-backend-service", options.DefaultBackend},
		{"tcp-services-configmap", options.TCPServices},
	} {
		if namespace, name, _ := strings.Cut(flag[1], "/"); flag[1] != "" && (namespace == "" || name == "") {
			return options, fmt.Errorf("--%s: expected NAMESPACE/NAME, got %q", flag[0], flag[1])
		}
	}
	return options, nil
}
