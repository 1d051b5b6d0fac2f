package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

func readyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ready",
		Short: "Exit with 0 if a node is ready for requests",
		Long: `ready asks /readyz on the admin port, and needs no token. It exits with 0 if the node is ready,
and with 1 if the node is starting, is draining or cannot be reached. It is the health check
of the container image.

Without --admin, the address comes from the settings of the node on this machine.`,
		Example: "  meshgw ready\n  meshgw ready --config /etc/meshgw/meshgw.yaml",
		Args:    cli.NoArgs,
	}
	t := addClientFlags(cmd)
	_ = cmd.Flags().MarkHidden("token") // the flag exists, and /readyz needs no token
	settings := cmd.Flags().String("config", "",
		"settings `FILE` of a node on this machine, from which its admin address is read")
	timeout := cmd.Flags().Duration("timeout", 4*time.Second, "how long to wait for the node's response")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		local := adminURL(*settings)
		if local == "" && *settings != "" && t.admin == "" { // the default port may belong to another node
			var err error
			if local, err = adminURLDespiteMistakes(*settings); err != nil {
				return errors.New("cannot find the node's admin address: " + err.Error())
			}
		}
		secure, err := t.tls()
		if err != nil {
			return err
		}
		address := cmp.Or(t.admin, local, os.Getenv("MESHGW_ADMIN"), api.DefaultURL)
		transport := readyProbe{secure: secure, isLocal: t.admin == ""}
		client, err := api.New(viaLoopback(address), "", &http.Client{Transport: transport})
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		if err := client.Ready(ctx); err != nil {
			// The error is not wrapped, because Docker reserves the exit code 2.
			return errors.New("not ready: " + err.Error())
		}
		printf(cmd.OutOrStdout(), "ready\n")
		return nil
	}
	return cmd
}

// readyProbe sends the request of the command ready, which has neither a secret nor a body. It changes to HTTPS if the
// admin port asks for that.
type readyProbe struct {
	secure  *tls.Config // nil unless the user has named certificates
	isLocal bool        // the node is known to be on this machine
}

// RoundTrip implements http.RoundTripper.
func (p readyProbe) RoundTrip(r *http.Request) (*http.Response, error) {
	transport := &http.Transport{TLSClientConfig: p.secure, DisableKeepAlives: true}
	if p.secure == nil && (p.isLocal || len(localAddrs(r.Context(), r.URL)) > 0) {
		// The node's certificate is rarely valid for the loopback address.
		transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	}
	resp, err := transport.RoundTrip(r)
	if err != nil || !asksForTLS(resp) {
		return resp, err
	}
	_ = resp.Body.Close()
	r = r.Clone(r.Context())
	r.URL.Scheme = "https"
	return transport.RoundTrip(r)
}

// adminURLDespiteMistakes reads only the admin port's keys from a settings file. A node keeps running when its file
// gets a mistake, and the user of this command may not be allowed to read the files that the settings name.
func adminURLDespiteMistakes(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	var file struct {
		Listen struct{ Admin string }
		Admin  struct{ TLS struct{ Cert string } }
	}
	if data, err = textfile.DecodeYAML(data); err == nil {
		err = yaml.Unmarshal(textfile.JSONAsYAML(data), &file)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	address := strings.TrimPrefix(cmp.Or(os.Getenv("MESHGW_ADMIN"), file.Listen.Admin, api.DefaultURL), "http://")
	if strings.HasPrefix(address, ":") {
		address = "127.0.0.1" + address
	}
	if cmp.Or(os.Getenv("MESHGW_ADMIN_TLS_CERT"), file.Admin.TLS.Cert) != "" {
		return "https://" + address, nil
	}
	return "http://" + address, nil
}
