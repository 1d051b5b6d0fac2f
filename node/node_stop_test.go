package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/test/meshtest"
)

func TestANodeStopsWhileItSearchesForTheMesh(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]time.Duration{
		"before the start timeout": time.Second,
		"after it":                 routes.StartTimeout + 2*time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := testNodeConfig(t, "10.0.0.1")
			cfg.Listen.HTTP, cfg.Listen.Admin, cfg.Gossip.Bind = "10.0.0.1:8080", "10.0.0.1:9901", "10.0.0.1:7946"
			cfg.Gossip.Join = []string{"10.0.0.2:80"}
			synctest.Test(t, func(t *testing.T) {
				network := meshtest.NewNetwork(1)
				silent, err := network.Host("10.0.0.2").ListenStream("10.0.0.2:80") // accepts connections and never answers
				if err != nil {
					t.Fatal(err)
				}
				defer silent.Close()
				host := network.Host("10.0.0.1")
				n := New(cfg, "test", noLog()).WithEnvironment(Environment{Gossip: host, Listen: host.ListenStream})
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				ended := make(chan error, 1)
				go func() { ended <- n.Run(ctx) }()
				time.Sleep(after)
				stop()
				select {
				case err := <-ended:
					if err != nil {
						t.Error(err)
					}
				case <-time.After(time.Minute):
					t.Fatal("it still runs a minute later")
				}
				time.Sleep(time.Minute) // timers of memberlist run out
			})
		})
	}
}
