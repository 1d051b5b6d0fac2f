package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

func TestNewKeysOfADailyQuotaTravelInPacketsRatherThanInRepairs(t *testing.T) {
	if !full() {
		t.Skip("takes three minutes; MESHGW_FULL=1 runs it, and node/limits checks the batches in virtual time")
	}
	const clients, interval, length = 15, 20 * time.Millisecond, 3 * time.Minute // 750 keys a second
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer service.Close()
	nodes := newWorld(t).functionMesh(3, fmt.Sprintf(`
upstreams: [{name: up, endpoints: [%q]}]
limits: [{name: daily, rate: 100/d, burst: 100, key: ["header:x-tenant"]}]
routes: [{name: all, upstream: up, limits: [daily]}]`, service.URL))

	var load sync.WaitGroup
	for c := range clients {
		load.Go(func() {
			client := &http.Client{Transport: new(http.Transport)}
			defer client.CloseIdleConnections()
			began := time.Now()
			for i := range length / interval {
				time.Sleep(time.Until(began.Add(i * interval)))
				if status := nodes[c%len(nodes)].ask(t.Context(), client, fmt.Sprintf("%d-%d", c, i)); status != http.StatusOK {
					t.Errorf("a new key gets the status %d", status)
					return
				}
			}
		})
	}
	load.Wait()

	packets := sumOf(t, nodes, "meshgw_gossip_bytes_total", `direction="out",kind="packet"`)
	streams := sumOf(t, nodes, "meshgw_gossip_bytes_total", `direction="out",kind="stream"`)
	repairs := sumOf(t, nodes, "meshgw_gossip_repair_bytes_total", `state="limits"`)
	if streams >= packets {
		t.Errorf("streams have carried %.0f bytes and packets %.0f; repairs of limits took %.0f", streams, packets, repairs)
	}
}
