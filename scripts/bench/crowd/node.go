package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// The node that is measured.
const (
	realName = "real"
	realAddr = "127.1.0.1"
	realHome = "r0"
)

// node is a real node. It has an IP address of its own.
type node struct {
	cmd *exec.Cmd
	ip  string
}

func upstreamName(i int) string { return fmt.Sprintf("service-%d", i) }

// routeTable returns a route file, whose first route depends on the edit. Endpoints are checked if checks is an interval.
func routeTable(o options, checks string, edit int) ([]byte, error) {
	table := map[string][]any{}
	for u := range o.upstreams {
		var endpoints []any
		for e := range 6 {
			endpoints = append(endpoints, map[string]string{
				"url":    fmt.Sprintf("http://127.9.%d.%d:9000", u%250, u/250*6+e+1),
				"region": fmt.Sprintf("r%d", e%o.regions),
			})
		}
		name := upstreamName(u)
		upstream := map[string]any{"name": name, "endpoints": endpoints}
		if checks != "" {
			upstream["health_check"] = map[string]string{"path": "/", "interval": checks}
		}
		route := map[string]any{
			"name":     "route-" + name,
			"upstream": name,
			"match":    []any{map[string]string{"path_prefix": "/" + name + "/"}},
		}
		if u == 0 {
			route["response_headers"] = map[string]any{"set": map[string]string{"x-edit": strconv.Itoa(edit)}}
		}
		table["upstreams"] = append(table["upstreams"], upstream)
		table["routes"] = append(table["routes"], route)
	}
	data, err := json.Marshal(table)
	if err != nil {
		return nil, fmt.Errorf("encode the route file: %w", err)
	}
	return data, nil
}

// startNode starts a node whose files are in dir. flags are those that it needs besides its addresses.
func startNode(o options, dir, name, region, ip string, flags ...string) (*node, error) {
	output, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return nil, fmt.Errorf("create the log: %w", err)
	}
	cmd := exec.Command(o.bin, append([]string{
		"agent", "--node", name, "--region", region, "--data-dir", filepath.Join(dir, name), "--access-log", "off",
		"--bind", ip + ":7946", "--admin", ip + ":9901", "--http", ip + ":8080", "--rpc", ip + ":7373",
	}, flags...)...)
	cmd.Stdout = output
	cmd.Stderr = output
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return &node{cmd, ip}, nil
}

func (n *node) stop() {
	_ = n.cmd.Process.Kill()
	_ = n.cmd.Wait()
}

// get returns the answer of the admin port; empty if there is none.
func (n *node) get(path string) string {
	resp, err := http.Get("http://" + n.ip + ":9901" + path)
	if err != nil {
		return ""
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(data)
}

// reports returns the number of living nodes whose reports have arrived.
func (n *node) reports() (nodes int) {
	var mesh api.Mesh
	_ = json.Unmarshal([]byte(n.get("/v1/mesh")), &mesh)
	for _, m := range mesh.Members {
		if m.Status == api.MemberAlive && m.Node.State != "" {
			nodes++
		}
	}
	return nodes
}

func await(limit time.Duration, what string, done func() bool) error {
	for began := time.Now(); !done(); time.Sleep(200 * time.Millisecond) {
		if time.Since(began) > limit {
			return fmt.Errorf("not within %v: %s", limit, what)
		}
	}
	return nil
}

// use is what a node used in a while.
type use struct {
	memory    float64 // bytes, at the end
	cpu, sent float64 // seconds and bytes, per second
	streamed  float64 // the part of sent that went by TCP: repairs, and comparisons of member lists
}

var (
	gossipSent     = regexp.MustCompile(`(?m)^meshgw_gossip_bytes_total\{direction="out",kind="(\w+)"\} (\S+)`)
	residentMemory = regexp.MustCompile(`VmRSS:\s+(\d+)`)
)

// sent returns how many bytes of gossip the node has sent, and how many of them in streams.
func (n *node) sent() (total, streamed float64) {
	for _, m := range gossipSent.FindAllStringSubmatch(n.get("/metrics"), -1) {
		bytes, _ := strconv.ParseFloat(m[2], 64)
		total += bytes
		if m[1] == "stream" {
			streamed += bytes
		}
	}
	return total, streamed
}

// cpu returns how many seconds of CPU time the node has used.
func (n *node) cpu() (total float64) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.cmd.Process.Pid))
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	for _, field := range fields[11:13] {
		ticks, _ := strconv.ParseFloat(field, 64) // user and system, in 1/100 s
		total += ticks / 100
	}
	return total
}

// memory returns how many bytes of memory the node uses.
func (n *node) memory() float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	m := residentMemory.FindSubmatch(status)
	if m == nil {
		return 0
	}
	kib, _ := strconv.ParseFloat(string(m[1]), 64)
	return 1024 * kib
}

// measure returns what nodes use, each of them on average.
func measure(nodes []*node, window time.Duration) (u use) {
	for _, n := range nodes {
		sent, streamed := n.sent()
		u.sent -= sent
		u.streamed -= streamed
	}
	for _, n := range nodes { // without what the metrics cost
		u.cpu -= n.cpu()
	}
	began := time.Now()
	time.Sleep(window)
	took := time.Since(began).Seconds()
	for _, n := range nodes {
		u.cpu += n.cpu()
		u.memory += n.memory()
	}
	for _, n := range nodes {
		sent, streamed := n.sent()
		u.sent += sent
		u.streamed += streamed
	}
	of := float64(len(nodes))
	return use{u.memory / of, u.cpu / took / of, u.sent / took / of, u.streamed / took / of}
}

// printUse measures nodes and prints a row.
func printUse(what string, nodes []*node, window time.Duration) use {
	u := measure(nodes, window)
	fmt.Printf("| %s | %.0f MiB | %.1f %% of a core | %.1f kB/s |\n", what, u.memory/(1<<20), 100*u.cpu, u.sent/1000)
	return u
}
