//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

const (
	distantRoundTrip = 240 * time.Millisecond
	bothCores        = proxyCore + "," + loadCore
	transferPort     = "9301"
)

// distantTransfers are the rows of the table.
var distantTransfers = []struct {
	title    string
	up, down int
}{
	{"200 kB down", 0, 200e3},
	{"1 MB down", 0, 1e6},
	{"20 MB down", 0, 20e6},
	{"20 MB up", 20e6, 0},
}

// A distantRegion is a network namespace behind a delay. The benchmark's own namespace is the near region.
type distantRegion struct {
	rig.Host
	nearIP  string // the near region's address, as the distant region sees it
	service string // the address of the gRPC server
}

// A transferWay is a column of the table: the address at which a client in the near region reaches the service.
type transferWay struct{ name, addr string }

// distance times gRPC transfers with a service in a distant region: directly, through two nodes, and through two hops
// of nginx.
func (b *bench) distance() error {
	if b.meshgw() == nil {
		return nil // meshgw is needed to create the certificates
	}
	if os.Geteuid() != 0 {
		fmt.Fprintln(os.Stderr, "bench: distance needs root for a network namespace, and is left out")
		return nil
	}
	lan, err := rig.NewLAN()
	defer lan.Remove()
	if err != nil {
		return err
	}
	host, err := lan.Add()
	if err != nil {
		return err
	}
	delay, err := host.Delay(distantRoundTrip)
	if err != nil {
		return err
	}
	defer delay.End()
	defer b.stopAll()
	ways, err := b.startTransferWays(distantRegion{
		Host:    host,
		nearIP:  host.IP[:strings.LastIndex(host.IP, ".")] + ".254",
		service: net.JoinHostPort(host.IP, transferPort),
	})
	if err != nil {
		return err
	}
	return b.timeTransfers(ways)
}

func (b *bench) startTransferWays(far distantRegion) ([]transferWay, error) {
	if _, err := b.start(bothCores, far.Command(b.part("transfers", plan{Addr: far.service})...)...); err != nil {
		return nil, err
	}
	ways := []transferWay{{"direct", far.service}}
	for i, p := range b.peers {
		start := b.distantNodes
		if p.name == "nginx" {
			start = b.distantNginxHops
		} else if !p.isMeshgw() {
			continue
		}
		addr, err := start(p, far, 10*i)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		ways = append(ways, transferWay{p.name, addr})
	}
	return ways, nil
}

// distantNodes starts a node in each region, and returns the address of the near node.
func (b *bench) distantNodes(p *peer, far distantRegion, first int) (addr string, err error) {
	nearHop, farHop, err := b.newHops(first)
	if err != nil {
		return "", err
	}
	dir := filepath.Dir(nearHop.CA)
	const routes = "upstreams: [{name: up, protocol: h2c, endpoints: [{url: 'http://%s', region: far}]}]\n" +
		"routes: [{name: all, upstream: up}]"
	keys := newKeyring()
	err = errors.Join(
		os.WriteFile(dir+"/routes.yaml", fmt.Appendf(nil, routes, far.service), 0o600),
		os.WriteFile(dir+"/near.keyring", keys, 0o600),
		os.WriteFile(dir+"/far.keyring", keys, 0o600),
	)
	if err != nil {
		return "", err
	}
	agent := func(n int, region, ip string, h hop, more ...string) []string {
		return append([]string{
			p.binary,
			"agent",
			"--node",
			fmt.Sprint("n", n),
			"--region",
			region,
			"--data-dir",
			dir + "/" + region,
			"--http",
			loopback(firstListenPort + n),
			"--admin",
			"127.0.0.1:0",
			"--rpc",
			"127.0.0.1:0",
			"--bind",
			fmt.Sprint(ip, ":", firstPeerPort+n),
			"--keyring",
			dir + "/" + region + ".keyring",
			"--mesh",
			fmt.Sprint(ip, ":", firstLinkPort+n),
			"--mesh-ca",
			h.CA,
			"--mesh-cert",
			h.Cert,
			"--mesh-key",
			h.Key,
			"--access-log",
			"off",
			"--shed-cpu",
			"0",
		}, more...)
	}
	nearAgent := agent(first, "near", far.nearIP, nearHop, "--routes", dir+"/routes.yaml")
	farAgent := agent(first+1, "far", far.IP, farHop, "--join", fmt.Sprint(far.nearIP, ":", firstPeerPort+first))
	if _, err := b.start(bothCores, nearAgent...); err != nil {
		return "", err
	}
	_, err = b.start(bothCores, far.Command(farAgent...)...)
	return loopback(firstListenPort + first), err
}

// distantNginxHops starts nginx in each region, and returns the address of the near hop.
func (b *bench) distantNginxHops(p *peer, far distantRegion, first int) (addr string, err error) {
	nearHop, farHop, err := b.newHops(first)
	if err != nil {
		return "", err
	}
	link := fmt.Sprint(far.IP, ":", firstLinkPort+first)
	addr = loopback(firstListenPort + first)
	command := func(listen string, h hop) ([]string, error) {
		dir, err := os.MkdirTemp(b.dir, "hop-")
		if err != nil {
			return nil, err
		}
		h.Link = link
		s := &setup{Listen: listen, Upstreams: []string{far.service}, Dir: dir}
		path, err := s.render("grpc-hop-nginx.conf", h)
		return []string{p.binary, "-e", dir + "/error.log", "-p", dir, "-c", path}, err
	}
	nearNginx, nearErr := command(addr, nearHop)
	farNginx, farErr := command(link, farHop)
	if err := errors.Join(nearErr, farErr); err != nil {
		return "", err
	}
	if _, err := b.start(bothCores, nearNginx...); err != nil {
		return "", err
	}
	_, err = b.start(bothCores, far.Command(farNginx...)...)
	return addr, err
}

// timeTransfers prints the table. Each way keeps its connections for all rows.
func (b *bench) timeTransfers(ways []transferWay) error {
	columns := []string{""}
	var clients []*transferClient
	for _, w := range ways {
		c, err := newTransferClient(w.addr)
		if err != nil {
			return err
		}
		defer c.close()
		err = b.until(func() error {
			_, err := c.transfer(b.ctx, 0, 1)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		columns = append(columns, w.name)
		clients = append(clients, c)
	}
	const title = "seconds for a gRPC transfer over a round trip of %v, %d rounds; in brackets: this column to direct"
	table(fmt.Sprintf(title, distantRoundTrip, b.rounds), columns...)
	for _, t := range distantTransfers {
		cells := []string{t.title}
		got := samples{}
		for i, w := range ways {
			times, err := clients[i].warmTransfers(b.ctx, t.up, t.down, b.rounds)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", t.title, w.name, err)
			}
			got[w.name] = map[string][]float64{"seconds": times}
			cells = append(cells, transferCell(got, w.name))
		}
		row(cells...)
	}
	return nil
}

func transferCell(got samples, way string) string {
	if len(got[way]["seconds"]) == 0 {
		return fmt.Sprintf("over %.0f", transferTimeout.Seconds())
	}
	cell := figure(got.median(way, "seconds"))
	if way != "direct" {
		cell += " (" + got.ratio(way, "seconds", "direct") + ")"
	}
	return cell
}
