//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	manyCertificates = 2000
	manyUsers        = 12_000
	checkedUpstreams = 200
	checkedEndpoints = 10 // the endpoints of each upstream
	checkInterval    = 5 * time.Second

	browser  = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36"
	botNames = "AhrefsBot Amazonbot Applebot Baiduspider Barkrowler BLEXBot Bytespider CCBot ChatGPT-User ClaudeBot cohere-ai " +
		"DataForSeoBot Diffbot DotBot FacebookBot Google-Extended GPTBot ImagesiftBot magpie-crawler MegaIndex Meta-ExternalAgent " +
		"MJ12bot OAI-SearchBot omgili PerplexityBot PetalBot Scrapy SeekportBot SemrushBot serpstatbot Sogou Timpibot TurnitinBot " +
		"Webzio YandexBot YouBot ZoominfoBot masscan nikto zgrab"
)

// extras are additions to the configuration of the workloads.
type extras struct {
	Certificates []hostCertificate
	Tokens       string     // the directory with the keys that verify requests for /private
	Bots         string     // names in a User-Agent that are rejected, with bars between them
	Checked      [][]string // the endpoints of upstreams with health checks
	Log          bool       // every request is logged to a file
}

// A sizeCase is a workload that needs its own configuration, and is compared with one other proxy. Without clients, it
// measures the health checks of an idle proxy.
type sizeCase struct {
	workload
	against string
	prepare func(dir string, e *extras) error
}

func sizeCases() []sizeCase {
	each := func(name, unit string, clients int, q requests) workload {
		return workload{name: name, unit: unit, units: 1, clients: clients, client: q.client}
	}
	handshakes := requests{path: "/", tls: true, once: true, serverName: certificateHost(manyCertificates / 2)}
	return []sizeCase{
		{
			each("default settings, with the access log", "request", 16, requests{path: "/"}),
			"nginx",
			func(_ string, e *extras) error {
				e.Log = true
				return nil
			},
		},
		{each("2,000 certificate files", "handshake", 4, handshakes), "nginx", writeCertificates},
		{each("JWTs of 12,000 users", "request", 16, requests{path: "/private", tokens: true}), "haproxy", writeTokens},
		{
			each("a User-Agent against 40 names", "request", 16, requests{path: "/", agent: browser}),
			"nginx",
			func(_ string, e *extras) error {
				e.Bots = strings.ReplaceAll(botNames, " ", "|")
				return nil
			},
		},
		{workload{name: "health checks of 2,000 endpoints", unit: "check"}, "haproxy", func(_ string, e *extras) error {
			e.Checked = slices.Repeat([][]string{checkedAddrs()}, checkedUpstreams)
			return nil
		}},
	}
}

// checkedAddrs returns the further addresses of the workloads' service.
func checkedAddrs() (addrs []string) {
	for i := range checkedEndpoints {
		addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", 9210+i))
	}
	return addrs
}

// sizes compares the CPU time that the proxies take with large configurations, and with the access log.
func (b *bench) sizes() error {
	title := fmt.Sprintf("CPU time in µs, %d rounds", b.rounds)
	table(title, "configuration", "per", "other proxy", "its time", "meshgw", "ratio")
	for i, c := range sizeCases() {
		if err := b.sizeRows(c, filepath.Join(b.dir, fmt.Sprint("size", i))); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		b.stopAll()
	}
	return nil
}

// sizeRows prints a row for each build of meshgw.
func (b *bench) sizeRows(c sizeCase, dir string) error {
	var e extras
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := c.prepare(dir, &e); err != nil {
		return err
	}
	peers := slices.DeleteFunc(slices.Clone(b.peers), func(p *peer) bool {
		return p.name != c.against && !strings.HasPrefix(p.name, "meshgw")
	})
	subjects, err := b.launchForWorkloads(peers, dir, e)
	if err != nil {
		return err
	}
	got := samples{}
	err = b.inTurn(subjects, func(i int) error {
		before := subjects[i].cpu()
		units, err := b.occupy(subjects[i], c.workload)
		got.add(peers[i].name, "cpu", float64((subjects[i].cpu()-before).Microseconds())/units)
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range names(peers) {
		if name != c.against {
			rowf(
				"%s | %s | %s | %.1f | %s: %.1f | %s",
				c.name,
				c.unit,
				c.against,
				got.median(c.against, "cpu"),
				name,
				got.median(name, "cpu"),
				got.ratio(name, "cpu", c.against),
			)
		}
	}
	return nil
}

// occupy runs one round, and returns how many units of work the proxy has done.
func (b *bench) occupy(p *process, w workload) (units float64, err error) {
	if w.clients == 0 {
		time.Sleep(checkInterval)
		return checkedUpstreams * checkedEndpoints, b.ctx.Err()
	}
	sum, err := b.carry(p, w, time.Duration(b.seconds)*time.Second)
	return float64(sum.Units), err
}
