//go:build linux

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A workload is a kind of traffic other than small GET requests.
type workload struct {
	name    string
	unit    string  // what the CPU time is divided by
	units   float64 // the number of units in each request, event or message
	clients int
	client  func() trafficClient

	// compressed workloads are compared only with nginx, because HAProxy's output is much larger.
	compressed bool
}

func workloads() []workload {
	const perDownload, perUpload = downloadSize / mib, uploadSize / mib
	return []workload{
		{
			name:    "download, HTTP/1.1",
			unit:    "MiB",
			units:   perDownload,
			clients: 2,
			client:  requests{path: "/download"}.client,
		},
		{
			name:    "download, HTTP/1.1 over TLS",
			unit:    "MiB",
			units:   perDownload,
			clients: 2,
			client:  requests{path: "/download", tls: true}.client,
		},
		{
			name:    "download, HTTP/2 over TLS",
			unit:    "MiB",
			units:   perDownload,
			clients: 2,
			client:  requests{path: "/download", tls: true, http2: true}.client,
		},
		{
			name:    "upload, HTTP/1.1",
			unit:    "MiB",
			units:   perUpload,
			clients: 2,
			client:  requests{path: "/", upload: uploadSize}.client,
		},
		{
			name:    "upload, HTTP/2 over TLS",
			unit:    "MiB",
			units:   perUpload,
			clients: 2,
			client:  requests{path: "/", upload: uploadSize, tls: true, http2: true}.client,
		},
		{
			name:    "POST of 16 KiB",
			unit:    "request",
			units:   1,
			clients: 32,
			client:  requests{path: "/", upload: 16 << 10}.client,
		},
		{
			name:       "gzip of 32 KiB",
			unit:       "request",
			units:      1,
			clients:    16,
			client:     requests{path: "/json", gzip: true}.client,
			compressed: true,
		},
		{
			name:    "TLS on both sides",
			unit:    "request",
			units:   1,
			clients: 32,
			client:  requests{path: "/secure", tls: true}.client,
		},
		{
			name:    "one request per connection",
			unit:    "request",
			units:   1,
			clients: 16,
			client:  requests{path: "/", once: true}.client,
		},
		{
			name:    "one request per connection, 20 bytes",
			unit:    "request",
			units:   1,
			clients: 16,
			client:  requests{path: "/tiny", once: true}.client,
		},
		{
			name:    "server-sent events",
			unit:    "event",
			units:   1,
			clients: 200,
			client:  func() trafficClient { return followEvents },
		},
		{
			name:    "WebSocket messages",
			unit:    "echo",
			units:   1,
			clients: 64,
			client:  func() trafficClient { return exchangeMessages },
		},
	}
}

// workloads compares the CPU time that the proxies take for each workload.
func (b *bench) workloads() error {
	peers := slices.DeleteFunc(slices.Clone(b.peers), func(p *peer) bool { return !p.workloads })
	subjects, err := b.launchForWorkloads(peers, b.dir, extras{})
	if err != nil {
		return err
	}
	title := fmt.Sprintf(
		"CPU time in µs, %d rounds of %d s; in brackets: to the better of nginx and HAProxy",
		b.rounds,
		b.seconds,
	)
	table(title, append([]string{"workload", "per"}, names(peers)...)...)
	for _, w := range workloads() {
		got := samples{}
		err := b.inTurn(subjects, func(i int) error {
			before := subjects[i].cpu()
			sum, err := b.carry(subjects[i], w, time.Duration(b.seconds)*time.Second)
			if err != nil {
				return fmt.Errorf("%s through %s: %w", w.name, peers[i].name, err)
			}
			used := subjects[i].cpu() - before
			got.add(peers[i].name, "cpu", float64(used.Microseconds())/(float64(sum.Units)*w.units))
			got.add(peers[i].name, "size", float64(sum.Bytes)/float64(sum.Units))
			return nil
		})
		if err != nil {
			return err
		}
		row(append([]string{w.name, w.unit}, w.cells(got, names(peers))...)...)
	}
	return nil
}

// cells formats the results of the workload, with one cell for each proxy.
func (w workload) cells(got samples, proxies []string) (cells []string) {
	better := "nginx"
	haproxy := got.median("haproxy", "cpu")
	isFaster := got[better] == nil || haproxy < got.median(better, "cpu")
	if !w.compressed && haproxy > 0 && isFaster {
		better = "haproxy"
	}
	for _, name := range proxies {
		cell := fmt.Sprintf("%.1f", got.median(name, "cpu"))
		if w.compressed {
			cell += fmt.Sprintf(" for %s bytes", thousands(got.median(name, "size")))
		}
		if strings.HasPrefix(name, "meshgw") && got[better] != nil {
			cell += fmt.Sprintf(" (%s)", got.ratio(name, "cpu", better))
		}
		cells = append(cells, cell)
	}
	return cells
}

// launchForWorkloads starts the service of the workloads, and the proxies in front of it.
func (b *bench) launchForWorkloads(peers []*peer, dir string, e extras) (subjects []*process, err error) {
	upstream := plan{Addr: "127.0.0.1:9201", SecureAddr: "127.0.0.1:9202"}
	if upstream.Certificate, err = b.certificate(); err != nil {
		return nil, err
	}
	if _, err := b.start(loadCore, b.part("service", upstream)...); err != nil {
		return nil, err
	}
	if err := errors.Join(reachable(upstream.Addr), reachable(upstream.SecureAddr)); err != nil {
		return nil, err
	}
	for i, p := range peers {
		address := func(first int) string { return fmt.Sprintf("127.0.0.1:%d", first+i) }
		s := &setup{
			Service:      &upstream,
			Extras:       e,
			Dir:          filepath.Join(dir, p.name+"-workloads"),
			Listen:       address(8100),
			Admin:        address(8200),
			SecureListen: address(8400),
		}
		run, err := b.serve(p, s, proxyCore)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		subjects = append(subjects, run)
	}
	return subjects, nil
}

// carry sends the traffic of a workload through a proxy.
func (b *bench) carry(p *process, w workload, length time.Duration) (sum carried, err error) {
	clients := plan{
		Workload:   w.name,
		Addr:       p.setup.Listen,
		SecureAddr: p.setup.SecureListen,
		Length:     length,
		Tokens:     p.setup.Extras.Tokens,
	}
	if err = b.client(b.part("traffic", clients), &sum, nil); err == nil && sum.Units == 0 {
		err = errors.New("no traffic went through")
	}
	return sum, err
}
