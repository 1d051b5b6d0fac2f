package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/text/textfile"
)

// clientFlags has the flags with which all commands connect to a node.
type clientFlags struct {
	command *cobra.Command

	admin string
	token string

	ca, cert, key string // PEM files; empty = none

	needsSecrets bool // see api.SecretsHeader
}

// addClientFlags adds the flags for the connection to a node.
func addClientFlags(cmd *cobra.Command) *clientFlags {
	t := clientFlags{command: cmd}
	cmd.Flags().StringVar(&t.admin, "admin", "",
		"admin `ADDRESS` of the node to connect to; or set MESHGW_ADMIN (default "+api.DefaultURL+")")
	cmd.Flags().StringVar(&t.token, "token", "",
		"bearer `TOKEN`; prefer MESHGW_TOKEN or MESHGW_TOKEN_COMMAND, because other users can see command lines (default: the admin.token file of a node on this machine)")
	cmd.Flags().StringVar(&t.ca, "ca", "",
		"PEM `FILE` with the CA that verifies an HTTPS admin address; or set MESHGW_CA (default: the system's CAs)")
	cmd.Flags().StringVar(&t.cert, "cert", "",
		"PEM `FILE` with a client certificate to use instead of a token; or set MESHGW_CERT")
	cmd.Flags().StringVar(&t.key, "key", "",
		"PEM `FILE` with the private key of the client certificate; or set MESHGW_KEY")
	return &t
}

func (t *clientFlags) client() (*api.Client, error) {
	config, err := t.tls()
	if err != nil {
		return nil, err
	}
	// The transport uses no proxy, because nodes reject a call without a token that has passed through one.
	direct := &http.Transport{TLSClientConfig: config, ExpectContinueTimeout: time.Second}
	var transport http.RoundTripper = &localAuth{next: direct, needsSecrets: t.needsSecrets}
	transport = &silenceLimit{next: transport}
	if isTerminal(os.Stderr) {
		transport = waitingNote{next: transport, out: os.Stderr}
	}
	token := t.bearerToken()
	if command := os.Getenv(tokenCommandVariable); token == "" && command != "" {
		if transport, err = newCommandAuth(transport, command); err != nil {
			return nil, err
		}
	}
	address := viaLoopback(cmp.Or(t.admin, os.Getenv("MESHGW_ADMIN"), api.DefaultURL))
	c, err := api.New(address, token, &http.Client{Transport: transport})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUsage, err)
	}
	return withTeamOf(t.command, c)
}

// bearerToken returns the token that the user has given, or "".
func (t *clientFlags) bearerToken() string {
	return textfile.Trim(cmp.Or(t.token, os.Getenv("MESHGW_TOKEN")))
}

// hasToken reports whether the user has given a token, or a command that prints one.
func (t *clientFlags) hasToken() bool {
	return t.bearerToken() != "" || os.Getenv(tokenCommandVariable) != ""
}

// viaLoopback replaces the host 0.0.0.0 or [::] of an admin address with the loopback address. A command in a
// container inherits MESHGW_ADMIN from the node, for which it is a listen address.
func viaLoopback(address string) string {
	return regexp.MustCompile(`^(https?://)?(0\.0\.0\.0|\[::\]):`).ReplaceAllString(address, "${1}127.0.0.1:")
}

// tls returns the certificates of the flags, or nil if there are none.
func (t *clientFlags) tls() (*tls.Config, error) {
	ca := cmp.Or(t.ca, os.Getenv("MESHGW_CA"))
	cert := cmp.Or(t.cert, os.Getenv("MESHGW_CERT"))
	key := cmp.Or(t.key, os.Getenv("MESHGW_KEY"))
	if ca == "" && cert == "" && key == "" {
		return nil, nil // the system's CAs, and no certificate
	}
	if (cert == "") != (key == "") {
		return nil, cli.Usage(errors.New(
			"--cert and --key (or MESHGW_CERT and MESHGW_KEY) are the files of a client certificate for the admin API, " +
				"and each needs the other" + t.otherKeyHint(),
		))
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		var err error
		if config.RootCAs, err = pemfile.Pool(ca, files.ReadSmall); err != nil {
			return nil, fmt.Errorf("read CA: %w", err)
		}
	}
	if cert != "" {
		pair, err := pemfile.Pair(cert, key, files.ReadSmall)
		if err != nil {
			return nil, fmt.Errorf("read client certificate: %w%s", err, t.otherKeyHint())
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// otherKeyHint returns the end of an error for a user who took --key for the key that the command is about, or "".
func (t *clientFlags) otherKeyHint() string {
	if t.key == "" {
		return ""
	}
	switch flags := t.command.Flags(); {
	case flags.Lookup("sha256") != nil:
		return ".\nTo add an existing API key, give its hash with --sha256. Without that flag, the command creates a key"
	case flags.Lookup("private-key") != nil:
		return ".\nGive the key of the imported certificate with --private-key"
	case strings.HasPrefix(t.command.CommandPath(), "meshgw tenant "):
		return ".\nTo manage the API keys of a tenant, see 'meshgw tenant key --help'"
	case strings.HasPrefix(t.command.CommandPath(), "meshgw keys "):
		return ".\nA gossip key is an argument, not a flag"
	}
	return ".\nGive an admin token with MESHGW_TOKEN or --token"
}

// withClient makes do the action of cmd. do gets a client for the node that the flags name.
func withClient(cmd *cobra.Command, do func(client *api.Client, args []string) error) *cobra.Command {
	t := addClientFlags(cmd)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		client, err := t.client()
		if err != nil {
			return err
		}
		return do(client, args)
	}
	return cmd
}

// addOutputFlag adds the flag -o for the output format. The first format is the default.
func addOutputFlag(cmd *cobra.Command, formats ...string) *enumFlag {
	o := &enumFlag{value: formats[0], options: formats}
	cmd.Flags().VarP(o, "output", "o", "output format")
	return o
}

// show prints v as JSON if that is the format, else by text.
func show[T any](w io.Writer, format string, v T, text func(io.Writer, T) error) error {
	if format == "json" {
		return printJSON(w, v)
	}
	return text(w, v)
}

// withResult makes cmd call get and print the result.
func withResult[T any](
	cmd *cobra.Command,
	get func(*api.Client, context.Context) (T, error),
	text func(io.Writer, T) error,
) *cobra.Command {
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		v, err := get(client, cmd.Context())
		if err != nil {
			return err
		}
		return show(cmd.OutOrStdout(), output.value, v, text)
	})
}

// enumFlag is a flag that accepts a fixed set of values.
type enumFlag struct {
	value   string
	options []string
}

func (o *enumFlag) String() string { return o.value }

// Set implements pflag.Value.
func (o *enumFlag) Set(value string) error {
	if !slices.Contains(o.options, value) {
		return fmt.Errorf("must be one of %s", o.Type())
	}
	o.value = value
	return nil
}

// Type returns the values for the help.
func (o *enumFlag) Type() string {
	return strings.Join(o.options, "|")
}
