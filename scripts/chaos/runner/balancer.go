//go:build linux

package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

// The manual's recipe for HAProxy, and the examples in it that a scenario replaces.
const (
	balancerPage    = "docs/behind-a-load-balancer.md"
	balancerHeading = "HAProxy"
	recipeCommand   = "meshgw agent --config meshgw.yaml"
	recipeAddress   = "10.0.0.5"
	recipeCertFile  = "/etc/haproxy/site.pem"
)

// siteName is the name in the certificate that docs/own-ca.md makes.
const siteName = "api.example.com"

// plainPort is the port at which a balancer also takes requests without TLS, and forwards them like the others. Loads
// with a high rate use it. Their clients open a connection for each request that finds none idle, so with TLS a short
// delay would cause hundreds of handshakes, which would take the CPU from the nodes and prolong the delay.
const plainPort = "80"

// haproxyDefaults has the timeouts of Debian's haproxy.cfg, to which an operator adds the recipe.
const haproxyDefaults = `defaults
  timeout connect 5s
  timeout client 50s
  timeout server 50s
`

var recipeServer = regexp.MustCompile(`(?m)^ +server .*\n`)

// addBalancers makes a machine for the HAProxy of each region. It starts when the step "balance" gives it nodes.
func (w *scenarioRun) addBalancers(names []string) error {
	if _, err := exec.LookPath("haproxy"); err != nil {
		return errors.New("needs haproxy; scripts/ci/install-tools.sh installs it")
	}
	for _, name := range names {
		m, err := w.add(name, args{}, w.haproxyCommand)
		if err != nil {
			return err
		}
		m.port = plainPort
		m.isBalancer = true
		w.balancers[m.region()] = m
	}
	return nil
}

func (w *scenarioRun) haproxyCommand(m *machine, _ args) ([]string, error) {
	return []string{"haproxy", "-db", "-f", w.path(m.name + ".cfg")}, nil
}

// balancerFlags returns the recipe's flags for a node. They are empty if the node's region has no balancer.
func (w *scenarioRun) balancerFlags(node *machine) (string, error) {
	balancer := w.balancers[node.region()]
	if balancer == nil {
		return "", nil
	}
	command, err := codeBlock(balancerPage, balancerHeading, "sh")
	if err != nil {
		return "", err
	}
	flags, isAgent := strings.CutPrefix(strings.TrimSpace(command), recipeCommand)
	if !isAgent || !strings.Contains(flags, recipeAddress) {
		return "", fmt.Errorf("%s has another form: %q", balancerPage, command)
	}
	return strings.ReplaceAll(flags, recipeAddress, balancer.IP), nil
}

// balance adds nodes to the balancers of their regions. The loads pause while the balancers restart.
func (w *scenarioRun) balance(names []string) error {
	for _, l := range w.loads {
		if l.clients != nil {
			l.stop()
			defer l.start()
		}
	}
	return w.each(names, func(node *machine) error {
		balancer := w.balancers[node.region()]
		if balancer == nil {
			return fmt.Errorf("the region of %s has no balancer", node.name)
		}
		balancer.servers = append(balancer.servers, node)
		if err := w.configureBalancer(balancer); err != nil {
			return err
		}
		if balancer.Running() {
			balancer.Kill()
		}
		return w.startAll([]string{balancer.name}, w.script.bound(10*time.Second))
	})
}

// configureBalancer writes the recipe with the balancer's own certificate and servers.
func (w *scenarioRun) configureBalancer(m *machine) error {
	recipe, err := codeBlock(balancerPage, balancerHeading, "text")
	if err != nil {
		return err
	}
	if !strings.Contains(recipe, recipeCertFile) || !recipeServer.MatchString(recipe) {
		return fmt.Errorf("%s has another form: no certificate or no servers to replace", balancerPage)
	}
	cert, certErr := os.ReadFile(w.path("site/tls.pem"))
	key, keyErr := os.ReadFile(w.path("site/tls-key.pem"))
	if err := errors.Join(certErr, keyErr); err != nil {
		return err
	}
	recipe = strings.ReplaceAll(recipe, recipeCertFile, w.path("site.pem"))
	lines := []string{haproxyDefaults, recipeServer.ReplaceAllString(recipe, ""), "\n  bind :" + plainPort + "\n"}
	for _, node := range m.servers {
		lines = append(lines, fmt.Sprintf("  server %s %s\n", node.name, node.http()))
	}
	return errors.Join(
		os.WriteFile(w.path("site.pem"), append(cert, key...), 0o600),
		os.WriteFile(w.path(m.name+".cfg"), []byte(strings.Join(lines, "")), 0o600),
	)
}

// clientTLS returns the settings with which clients verify the balancers. It returns nil if there are no balancers.
func (w *scenarioRun) clientTLS() (*tls.Config, error) {
	if len(w.balancers) == 0 {
		return nil, nil //nolint:nilnil // nil selects the default settings
	}
	cert, err := os.ReadFile(w.path("site/tls.pem"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	return &tls.Config{RootCAs: roots, ServerName: siteName, MinVersion: tls.VersionTLS12}, nil
}
