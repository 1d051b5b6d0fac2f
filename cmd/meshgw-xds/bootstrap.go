package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"text/template"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/envoy"
)

//go:embed bootstrap.yaml.tmpl
var bootstrapText string

// bootstrap has the values of an Envoy's bootstrap file.
type bootstrap struct {
	ID            string
	HTTP          hostPort
	Servers       []hostPort
	CA, Cert, Key string // paths on Envoy's machine

	RoutesName, MaxBodyFilter string
	MaxBody                   int
}

type hostPort struct {
	Host string
	Port uint64
}

// IsName reports whether the host is a name, and not an IP address.
func (h hostPort) IsName() bool {
	_, err := netip.ParseAddr(h.Host)
	return err != nil
}

// NeedsDNS reports whether Envoy must look up a server.
func (b *bootstrap) NeedsDNS() bool { return slices.ContainsFunc(b.Servers, hostPort.IsName) }

func bootstrapCommand() *cobra.Command {
	b := &bootstrap{RoutesName: envoy.RoutesName, MaxBodyFilter: envoy.MaxBodyFilter, MaxBody: envoy.MaxBody}
	var listener string
	var servers []string
	cmd := &cobra.Command{
		Use:     "bootstrap",
		Short:   "Print the configuration file of an Envoy that gets its routes from meshgw-xds",
		Example: "  meshgw-xds bootstrap --http :10000 --server 127.0.0.1:18000 > envoy.yaml",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := b.complete(listener, servers); err != nil {
				return cli.Usage(err)
			}
			return template.Must(template.New("").Parse(bootstrapText)).Execute(cmd.OutOrStdout(), b)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&listener, "http", ":10000", "`ADDRESS` on which Envoy listens for HTTP")
	flags.StringArrayVar(
		&servers,
		"server",
		[]string{defaultListen},
		"`ADDRESS` of meshgw-xds in Envoy's region; can be repeated",
	)
	flags.StringVar(&b.CA, "ca", "", "PEM `FILE` with the CA that verifies meshgw-xds; turns on TLS")
	flags.StringVar(&b.Cert, "cert", "", "PEM `FILE` with Envoy's client certificate")
	flags.StringVar(&b.Key, "key", "", "PEM `FILE` with the key of --cert")
	return cmd
}

// complete checks the flags and derives the other fields from them.
func (b *bootstrap) complete(listener string, servers []string) error {
	switch {
	case (b.Cert == "") != (b.Key == ""):
		return errors.New("--cert and --key must be set together")
	case b.Cert != "" && b.CA == "":
		return errors.New("--cert needs --ca")
	}
	var ok bool
	b.HTTP, ok = parseHostPort(listener)
	if b.HTTP.Host == "" {
		b.HTTP.Host = "0.0.0.0"
	}
	if !ok || b.HTTP.IsName() {
		return fmt.Errorf("--http: %q is not IP:PORT or :PORT", listener)
	}
	for _, text := range servers {
		server, ok := parseHostPort(text)
		if !ok || server.Host == "" {
			return fmt.Errorf("--server: %q is not HOST:PORT", text)
		}
		b.Servers = append(b.Servers, server)
	}
	name, _ := os.Hostname()
	// Nodes tell Envoys apart by their ID and address, and several Envoys may share a machine.
	b.ID = fmt.Sprintf("%s:%d", cmp.Or(name, "envoy"), b.HTTP.Port)
	return nil
}

func parseHostPort(text string) (at hostPort, ok bool) {
	host, port, _ := net.SplitHostPort(text)
	number, err := strconv.ParseUint(port, 10, 16)
	return hostPort{host, number}, err == nil && number > 0
}
