package main

import (
	"flag"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

var clientsDir = flag.String("clients", "", "`DIRECTORY` with the node_modules for testdata/clients, as scripts/integration/test-events installs them")

func TestStockClientsExchangeEvents(t *testing.T) {
	t.Parallel()
	if *clientsDir == "" {
		t.Skip("needs KafkaJS, amqplib, nats.js and the CloudEvents SDK: run scripts/integration/test-events")
	}
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		existing := map[string][2]string{"kafka": {"shop.in", "shop.out"}, "amqp": {"shop-in", "shop/out.created"}, "nats": {"SHOP/shop.in", "shop.out"}}[scheme(b)]
		port := freePort(t)
		p := start(t, "--broker", b.url(), "--deliver", "orders=http://"+address(port), "--deliver", "inbound=http://"+address(port),
			"--read-from", "inbound="+existing[0], "--publish-to", "outbound="+existing[1], "--pass-header", "X-Request-Id")
		node := exec.CommandContext(t.Context(), "node", "testdata/clients/exchange.js", b.url(), p.url, strconv.Itoa(port))
		node.Env = append(os.Environ(), "NODE_PATH="+*clientsDir+"/node_modules")
		if out, err := node.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
