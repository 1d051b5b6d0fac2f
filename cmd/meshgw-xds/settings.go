package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

var (
	errUsage = errors.New("wrong option")
	errHelp  = errors.New("help was printed")
)

// settings are the options of the program.
type settings struct {
	node                *api.Client
	upstreams           []string
	listen, metrics     string
	cert, key, clientCA string // PEM files
}

func parse(args []string, out io.Writer) (*settings, error) {
	var s settings
	flags := flag.NewFlagSet("meshgw-xds", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // a mistake would be lost before the whole help
	node := flags.String("node", api.DefaultURL, "admin `URL` of the node beside it; the variable MESHGW_TOKEN has the token, if the node wants one")
	upstreams := flags.String("upstreams", "", "`NAMES` of the upstreams whose endpoints clients may have, as orders,cart: clients pass by the auth and limits of routes")
	flags.StringVar(&s.listen, "listen", "127.0.0.1:18000", "`ADDRESS` for clients; other machines need certificates")
	flags.StringVar(&s.cert, "cert", "", "PEM `FILE` with the certificate for the name that clients use")
	flags.StringVar(&s.key, "key", "", "PEM `FILE` with the key of --cert")
	flags.StringVar(&s.clientCA, "client-ca", "", "PEM `FILE` with the CA of client certificates, which must not be that of the mesh")
	flags.StringVar(&s.metrics, "metrics", "127.0.0.1:18001", "`ADDRESS` for /metrics, /healthz and /readyz")
	printVersion := flags.Bool("version", false, "print the version")
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			flags.SetOutput(out)
			flags.Usage()
			return nil, errHelp
		}
		return nil, fmt.Errorf("%w: %w; --help lists them", errUsage, err)
	}
	if *printVersion {
		_, _ = fmt.Fprintln(out, "meshgw-xds", version)
		return nil, errHelp
	}
	var err error
	if s.node, err = api.New(*node, os.Getenv("MESHGW_TOKEN"), nil); err != nil {
		return nil, fmt.Errorf("%w: --node: %w", errUsage, err)
	}
	s.upstreams = strings.FieldsFunc(*upstreams, func(r rune) bool { return r == ',' || r == ' ' })
	if why := s.mistake(flags.Args()); why != "" {
		return nil, fmt.Errorf("%w: %s", errUsage, why)
	}
	return &s, nil
}

// mistake returns what is wrong with the options together.
func (s *settings) mistake(rest []string) string {
	switch bad := slices.IndexFunc(s.upstreams, func(name string) bool { return !routetable.IsName(name) }); {
	case len(rest) > 0:
		return fmt.Sprintf("%q is not one: names of upstreams are separated by commas, without spaces", rest[0])
	case len(s.upstreams) == 0:
		return "--upstreams is missing: name the upstreams whose endpoints clients may have, as in --upstreams orders,cart"
	case bad >= 0:
		return fmt.Sprintf("--upstreams: %q is no name of an upstream", s.upstreams[bad])
	case !isAddress(s.listen):
		return fmt.Sprintf("--listen: %q is not HOST:PORT", s.listen)
	case !isAddress(s.metrics):
		return fmt.Sprintf("--metrics: %q is not HOST:PORT", s.metrics)
	case (s.cert == "") != (s.key == ""):
		return "--cert and --key belong together"
	case s.clientCA != "" && s.cert == "":
		return "--client-ca needs --cert and --key"
	case !isLoopback(s.listen) && s.clientCA == "":
		return s.listen + " is reachable from other machines, whose clients would learn all addresses: set --cert, --key and --client-ca"
	}
	return ""
}

// isAddress reports whether text is HOST:PORT. The host may be empty.
func isAddress(text string) bool {
	_, port, _ := net.SplitHostPort(text)
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil
}

// isLoopback reports whether only this machine can reach an address.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}
