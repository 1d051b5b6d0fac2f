package discovery_test

import (
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/routetable"
)

func TestCancelledLookupsDoNotWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	silent, err := net.ListenPacket("udp", "127.0.0.1:0") // a server that never responds
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	_, port, _ := net.SplitHostPort(silent.LocalAddr().String())
	service := &routetable.CompiledUpstream{}
	for i := range 1000 { // one after the other, they would take half a minute
		service.Endpoints = append(service.Endpoints, routetable.Address{SRV: true, Host: fmt.Sprintf("_http._tcp.s%d.test", i)})
	}
	var running sync.WaitGroup
	d := discovery.NewSRV(&dns.ClientConfig{Servers: []string{"127.0.0.1"}, Port: port, Ndots: 1}, zerolog.Nop(), running.Go, func() {})
	d.SetServices([]*routetable.CompiledUpstream{service})
	d.Cancel()
	running.Wait()
	for _, e := range service.Endpoints {
		if d.LastError(e.Host) == "no SRV record yet" { // it was not looked up
			return
		}
	}
	t.Error("all names were looked up")
}
