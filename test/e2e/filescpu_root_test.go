//go:build root

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

const nginxForSpeed = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http { access_log off; sendfile on; tcp_nopush on; keepalive_requests 10000000; server { listen %s; root www; } }
`

// BenchmarkFilesBesideNginx reports the CPU time that meshgw needs for a file, as the median ratio to nginx. In each
// round, both servers get the same load one after the other. It needs nginx, wrk and curl.
func BenchmarkFilesBesideNginx(b *testing.B) {
	dir := b.TempDir()
	ours, theirs := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(b)), fmt.Sprintf("127.0.0.1:%d", rig.FreePort(b))
	if err := os.Mkdir(dir+"/www", 0o700); err != nil {
		b.Fatal(err)
	}
	for name, content := range map[string][]byte{
		"www/1KiB": make([]byte, 1<<10), "www/100MiB": make([]byte, 100<<20),
		"nginx.conf": fmt.Appendf(nil, nginxForSpeed, theirs), "routes.yaml": []byte("routes: [{name: www, files: {dir: " + dir + "/www}}]"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	start := func(addr, name string, args ...string) int {
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOMAXPROCS=1")
		p, err := rig.Start(cmd)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(p.Kill)
		output(b, "curl", "-fsS", "--noproxy", "*", "--retry", "5", "--retry-all-errors", "http://"+addr+"/1KiB")
		return p.PID()
	}
	nginx := start(theirs, "nginx", "-p", dir, "-e", "stderr", "-c", "nginx.conf")
	meshgw := start(ours, filepath.Join(bin, "meshgw"), "agent", "--node", "a", "--files-root", "www", "--routes", "routes.yaml", "--http", ours,
		"--admin", "127.0.0.1:0", "--bind", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--access-log", "off", "--shed-cpu", "0")
	output(b, "curl", "-fsSI", "--noproxy", "*", "-H", `If-None-Match: "none"`, "http://"+ours+"/100MiB") // waits until the file is hashed
	for name, load := range map[string]func(b *testing.B, url string) int{"1KiB": manyRequests, "100MiB": eightDownloads, "100MiB-alone": oneAtATime} {
		b.Run(name, func(b *testing.B) {
			perRequest := func(pid int, addr string) float64 {
				before := processCPU(pid)
				requests := load(b, "http://"+addr+"/"+strings.TrimSuffix(name, "-alone"))
				return float64(processCPU(pid)-before) / float64(requests)
			}
			var ratios []float64
			for b.Loop() {
				ratios = append(ratios, perRequest(meshgw, ours)/perRequest(nginx, theirs))
			}
			slices.Sort(ratios)
			b.Logf("ratios of the rounds: %.2f", ratios)
			b.ReportMetric(ratios[len(ratios)/2], "cpu/nginx")
		})
	}
}

func manyRequests(b *testing.B, url string) int {
	out := output(b, "wrk", "-t1", "-c32", "-d1s", url)
	found := regexp.MustCompile(`(\d+) requests in`).FindStringSubmatch(out)
	if found == nil || strings.Contains(out, "Non-2xx") {
		b.Fatal(out)
	}
	requests, _ := strconv.Atoi(found[1])
	return requests
}

func eightDownloads(b *testing.B, url string) int {
	output(b, "sh", "-c", `seq 8 | xargs -P 8 -I % curl -fsS --noproxy '*' -o /dev/null "$0"`, url)
	return 8
}

func oneAtATime(b *testing.B, url string) int {
	output(b, "sh", "-c", `seq 8 | xargs -I % curl -fsS --noproxy '*' -o /dev/null "$0"`, url)
	return 8
}

func output(b *testing.B, name string, args ...string) string {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		b.Fatalf("%s: %v\n%s", name, err, out)
	}
	return string(out)
}

// processCPU returns the CPU time of all threads of a process. The clock ticks in /proc/PID/stat are too coarse.
func processCPU(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, path := range threads {
		text, _ := os.ReadFile(path)
		running, _, _ := strings.Cut(string(text), " ")
		ns, _ := strconv.ParseInt(running, 10, 64)
		sum += time.Duration(ns)
	}
	return sum
}
