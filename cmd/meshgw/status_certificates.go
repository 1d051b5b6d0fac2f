package main

import (
	"io"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// printCertificates prints a summary of the certificates that the nodes get by ACME, and what is
// wrong with them. others reports whether the mesh has other nodes.
func printCertificates(w io.Writer, c *api.Certificates, others bool) {
	if c == nil {
		return
	}
	if c.Valid+c.Missing > 0 {
		printListedCertificates(w, c, others)
	}
	if c.OnDemand != nil {
		printOnDemandCertificates(w, c.OnDemand, c.Local && others)
	}
	if c.Unreachable != "" {
		printf(w, "PROBLEM\tthis node cannot reach the CA: %s\n", c.Unreachable)
	}
}

// printOnDemandCertificates prints failed names as plain lines, because a customer's DNS is not a problem of the mesh.
func printOnDemandCertificates(w io.Writer, c *api.OnDemandCertificates, isUnshared bool) {
	printf(w, "certificates\ton demand: %s", c.Text())
	if isUnshared {
		printf(w, "; other nodes do not get them, because the node has no keyring: set --keyring")
	}
	printf(w, "\n")
	for _, one := range c.Examples {
		printf(w, "\t%s\n", one.Text())
	}
	if c.Problem != "" {
		printf(w, "PROBLEM\t%s\n", c.Problem)
	}
	for _, fault := range c.Faults() {
		printf(w, "PROBLEM\t%s\n", fault)
	}
}

// printListedCertificates prints the certificates of the names that routes and --tls list.
func printListedCertificates(w io.Writer, c *api.Certificates, others bool) {
	printf(w, "certificates\t%d of %s by ACME", c.Valid, prose.Count(c.Valid+c.Missing, "name"))
	if c.Valid > 0 {
		printf(w, ", valid until %s or longer", c.Until.Local().Format(time.DateTime))
	}
	if c.Local && others {
		printf(w, "; other nodes do not get them, because the node has no keyring: set --keyring")
	}
	printf(w, "\n")
	for _, one := range c.Lacking {
		if one.Problem != "" {
			printf(w, "PROBLEM\t%s\n", one.Text())
		} else {
			printf(w, "\t%s has no certificate yet: %s is requesting it\n", one.Name, one.Node)
		}
	}
	if more := c.Missing + c.Failing - len(c.Lacking); more > 0 {
		printf(w, "\t%s more without a new certificate\n", prose.Count(more, "name"))
	}
}
