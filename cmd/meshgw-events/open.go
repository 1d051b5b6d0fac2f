package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/internal/pemfile"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker/jetstream"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker/kafka"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker/rabbit"
)

// brokerFlags say which broker to use, and how.
type brokerFlags struct {
	url       string
	login     string
	sasl      string
	tls       bool
	ca        string
	cert, key string

	readFrom, publishTo existingNames
	allowLoss           bool
	compression         string
	nats                jetstream.Options
}

func (f *brokerFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(
		&f.url,
		"broker",
		"",
		"`URL` of the broker: kafka://HOST:PORT, amqp://HOST:PORT/VHOST for RabbitMQ, or nats://HOST:PORT; several HOST:PORT are separated by commas",
	)
	flags.StringVar(&f.login, "broker-login", "", "`FILE` with USER:PASSWORD, or a token or credentials for NATS")
	flags.StringVar(&f.sasl, "broker-sasl", "PLAIN", "SASL mechanism for Kafka: `PLAIN|SCRAM-SHA-256|SCRAM-SHA-512`")
	flags.BoolVar(&f.tls, "broker-tls", false, "connect to the broker over TLS")
	flags.StringVar(
		&f.ca,
		"broker-ca",
		"",
		"`FILE` with the PEM certificates of the CAs that sign the broker's certificate; default: the system's CAs",
	)
	flags.StringVar(&f.cert, "broker-cert", "", "`FILE` with a PEM client certificate for the broker")
	flags.StringVar(&f.key, "broker-key", "", "`FILE` with the PEM key of --broker-cert")
	flags.BoolVar(
		&f.allowLoss,
		"allow-loss",
		false,
		"run even if the broker's settings can delete events before they are delivered",
	)
	flags.StringVar(
		&f.compression,
		"kafka-compression",
		"none",
		"compression of Kafka records: `none|gzip|snappy|lz4|zstd`",
	)
	flags.StringVar(
		&f.nats.Domain,
		"nats-domain",
		"",
		"`NAME` of the JetStream domain to use, such as that of a leaf node's hub",
	)
	flags.Int64Var(
		&f.nats.MaxBytes,
		"nats-max-bytes",
		0,
		"size limit in `BYTES` of new NATS streams; default: no limit, unless the account requires one",
	)
}

// open returns the broker. That it is away is no error.
func (f *brokerFlags) open(log *slog.Logger) (broker.Broker, error) {
	const form = "kafka://HOST:PORT, amqp://HOST:PORT/VHOST or nats://HOST:PORT"
	if f.url == "" {
		return nil, errors.New("--broker is missing: " + form)
	}
	scheme, rest, _ := strings.Cut(f.url, "://")
	port := map[string]string{"kafka": "9092", "amqp": "5672", "amqps": "5671", "nats": "4222"}[scheme]
	if port == "" {
		return nil, errors.New("--broker: expected " + form)
	}
	switch {
	case scheme != "kafka" && f.compression != "none":
		return nil, errors.New("--kafka-compression: the broker is not Kafka")
	case scheme != "nats" && f.nats != jetstream.Options{}:
		return nil, errors.New("--nats-domain, --nats-max-bytes: the broker is not NATS")
	case f.nats.MaxBytes < 0:
		return nil, errors.New("--nats-max-bytes: must not be negative")
	}
	s := &broker.Settings{
		LoginFile: f.login,
		Mechanism: f.sasl,
		Log:       log,
		ReadFrom:  f.readFrom,
		PublishTo: f.publishTo,
		AllowLoss: f.allowLoss,
	}
	if i := strings.LastIndex(rest, "@"); i >= 0 {
		login, err := url.Parse("login://" + rest[:i] + "@host")
		if err != nil {
			return nil, errors.New(
				"--broker: the login before @ must be USER:PASSWORD, with special characters percent-encoded as %XX",
			)
		}
		s.User = login.User.Username()
		s.Password, _ = login.User.Password()
		rest = rest[i+1:]
		log.Warn(
			"other users of this machine can read the login in the command line; --broker-login takes it from a file",
		)
	}
	hosts, path, _ := strings.Cut(rest, "/")
	if path != "" && !strings.HasPrefix(scheme, "amqp") {
		return nil, fmt.Errorf("--broker: %s:// must not have a path after HOST:PORT", scheme)
	}
	for address := range strings.SplitSeq(hosts, ",") {
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), port)
		}
		if !isAddress(address) || address[0] == ':' || strings.ContainsAny(address, " ?#") {
			return nil, fmt.Errorf("--broker: %q is not HOST:PORT", address)
		}
		s.Addresses = append(s.Addresses, address)
	}
	var err error
	if s.TLS, err = f.tlsConfig(scheme == "amqps"); err != nil {
		return nil, err
	}
	switch scheme {
	case "kafka":
		return kafka.Open(s, f.compression)
	case "nats":
		return jetstream.Open(s, f.nats)
	}
	vhost, err := url.PathUnescape(path)
	if err != nil {
		return nil, fmt.Errorf("--broker: VHOST: %w", err)
	}
	return rabbit.Open(s, vhost)
}

// isAddress reports whether text is HOST:PORT. The host may be empty.
func isAddress(text string) bool {
	_, port, _ := net.SplitHostPort(text)
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil
}

func (f *brokerFlags) tlsConfig(wanted bool) (*tls.Config, error) {
	usesTLS := wanted || f.tls || f.ca != "" || f.cert != ""
	if !usesTLS {
		return nil, nil
	}
	config := &tls.Config{}
	var err error
	if f.ca != "" {
		if config.RootCAs, err = pemfile.Pool(f.ca, os.ReadFile); err != nil {
			return nil, fmt.Errorf("--broker-ca: %w", err)
		}
	}
	if f.cert != "" || f.key != "" {
		if _, err := pemfile.Pair(f.cert, f.key, os.ReadFile); err != nil {
			return nil, fmt.Errorf("--broker-cert, --broker-key: %w", err)
		}
		// The certificate is read for each connection, because it may have been renewed.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			cert, err := pemfile.Pair(f.cert, f.key, os.ReadFile)
			return &cert, err
		}
	}
	return config, nil
}
