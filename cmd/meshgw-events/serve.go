package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttpadaptor"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/access"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
	"github.com/meshgw/meshgw/internal/version"
)

// serve runs until ctx ends. All that it has started has ended when it returns.
func serve(ctx context.Context, s *settings, log *slog.Logger) error {
	if os.Getenv("GOGC") == "" {
		// Little memory outlives a request, and by default a tenth of the time goes into collecting garbage.
		debug.SetGCPercent(400)
	}
	topics, err := s.allowed()
	if err != nil {
		return cli.Usage(err)
	}
	guard, err := access.New(s.listen, s.access, log)
	if err != nil {
		return wrongFlag(err)
	}
	b, err := s.broker.open(log)
	if err != nil {
		return wrongFlag(err)
	}
	defer b.Close()
	listener, err := net.Listen("tcp", s.listen)
	if err != nil {
		return err
	}
	if guard.TLS != nil {
		listener = tls.NewListener(listener, guard.TLS)
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	watch := &broker.Watch{Ping: b.Ping, Log: log}
	watch.Check(ctx)
	running.Go(func() { watch.Run(ctx) })

	handler := &publish.Handler{
		Broker:      b,
		Watch:       watch,
		Timeout:     publishTimeout,
		MaxSize:     s.maxSize,
		MaxBytes:    max(maxWaiting, int64(2*s.maxSize)),
		Topics:      topics,
		PassHeaders: s.passHeaders,
	}
	delivered := s.subscribe(ctx, cancel, b, &running, log)
	registry := prometheus.NewRegistry()
	registry.MustRegister(&collector{
		Broker:    b,
		Watch:     watch,
		Group:     s.group,
		Publisher: handler,
		Topics:    delivered,
	})
	exporter := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	mux := &mux{
		guard:   guard,
		watch:   watch,
		topics:  delivered,
		publish: handler.Serve,
		metrics: fasthttpadaptor.NewFastHTTPHandler(exporter),
	}

	server := &fasthttp.Server{
		Handler:                      mux.serve,
		StreamRequestBody:            true, // a client that may not publish need not send its body
		MaxRequestBodySize:           s.maxSize,
		DisablePreParseMultipartForm: true,
		ReadBufferSize:               32 << 10, // bounds the size of the header
		ReadTimeout:                  30 * time.Second,
		// Gateways keep idle connections for a shorter time, so they are the side that closes them.
		IdleTimeout:           5 * time.Minute,
		NoDefaultServerHeader: true,
		NoDefaultContentType:  true,
		CloseOnShutdown:       true,
		Logger:                silent{},
	}
	running.Go(func() {
		<-ctx.Done()
		defer func() { _ = listener.Close() }() // Serve may not have begun yet
		end, cancel := context.WithTimeout(context.Background(), 2*publishTimeout)
		defer cancel()
		_ = server.ShutdownWithContext(end) // requests that still run after the timeout get no response
	})
	log.Info("listening", "address", listener.Addr().String(), "version", version.Number)
	if err := server.Serve(listener); err != nil {
		return fmt.Errorf("serve HTTP: %w", err)
	}
	if err := context.Cause(ctx); errors.Is(err, broker.ErrUnsafe) {
		return err
	}
	return nil
}

// maxWaiting bounds the memory for events that wait for the broker, in bytes.
const maxWaiting = 256 << 20

// mux sends a request where its path says.
type mux struct {
	guard            *access.Guard
	watch            *broker.Watch
	topics           []deliveredTopic
	publish, metrics fasthttp.RequestHandler
}

func (m *mux) serve(c *fasthttp.RequestCtx) {
	path := c.Path()
	if string(path) == "/readyz" { // readiness reveals no secret, so it needs no token
		m.ready(c)
		return
	}
	if !m.guard.Allows(c.Request.Header.Peek("Authorization"), c.TLSConnectionState()) {
		c.Response.Header.Set("WWW-Authenticate", "Bearer")
		c.Error("a token is needed: see --tokens\n", fasthttp.StatusUnauthorized)
		return
	}
	if string(path) == "/metrics" {
		m.metrics(c)
		return
	}
	m.publish(c)
}

// ready answers 200 if the broker answers and every subscription is running.
func (m *mux) ready(c *fasthttp.RequestCtx) {
	if !m.watch.Up() {
		c.Error("the broker is unavailable\n", fasthttp.StatusServiceUnavailable)
		return
	}
	for _, t := range m.topics {
		if !t.Subscription.Running() {
			c.Error("the subscription to topic "+t.Topic+" is not running\n", fasthttp.StatusServiceUnavailable)
			return
		}
	}
	c.SetBodyString("ok\n")
}

// silent drops what fasthttp says about single connections, such as that a client has closed one.
type silent struct{}

func (silent) Printf(string, ...any) {}
