package main

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// natsServer can be stopped and started again, with its data.
type natsServer struct {
	t       *testing.T
	options server.Options
	running *server.Server
}

func startNATS(t *testing.T, options server.Options) *natsServer {
	t.Helper()
	options.Host = "127.0.0.1"
	options.Port = freePort(t) // a port that the system chooses could be taken while the server is stopped
	options.JetStream, options.StoreDir, options.NoSigs, options.NoLog = true, t.TempDir(), true, true
	s := &natsServer{t: t, options: options}
	s.start()
	t.Cleanup(func() { s.stop() })
	return s
}

func (s *natsServer) start() {
	s.t.Helper()
	options := s.options
	running, err := server.NewServer(&options)
	if err != nil {
		s.t.Fatal(err)
	}
	running.Start()
	if !running.ReadyForConnections(time.Minute) {
		s.t.Fatal("NATS is not ready")
	}
	s.running = running
}

func (s *natsServer) stop() {
	s.running.Shutdown()
	s.running.WaitForShutdown()
}

func (s *natsServer) url() string { return "nats://" + address(s.options.Port) }
