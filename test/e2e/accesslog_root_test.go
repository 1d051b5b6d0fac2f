//go:build root

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

func runLogTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", name, err, out, &stderr)
	}
	return string(out)
}

func TestLogToolsReadTheCombinedFormat(t *testing.T) {
	file := filepath.Join(t.TempDir(), "access.log")
	n := nodetest.Start(t, nodetest.Config{
		Routes: `routes: [{name: home, match: [{path: /}], respond: {status: 200}}]`,
		Args:   []string{"--access-log-file", file, "--access-log-format", "combined", "--trusted-proxies", "127.0.0.1/32"},
	})
	heads := []string{
		"GET /?a=b HTTP/1.1\r\nHost: h\r\nUser-Agent: Mozilla/5.0\r\nReferer: https://example.com/",
		"GET /wp-login.php HTTP/1.1\r\nHost: h\r\nX-Forwarded-For: 192.0.2.7",
		"POST /phpmyadmin/ HTTP/1.1\r\nHost: h\r\nX-Forwarded-For: 2001:db8::7",
		"GET /%0A192.0.2.8 HTTP/1.1\r\nHost: h\r\nUser-Agent: \" 192.0.2.8 - - [] \"GET /wp-login.php HTTP/1.1\" 404 \xff",
		"PROPFIND / HTTP/1.0",
		"OPTIONS * HTTP/1.1\r\nHost: h",
		"nonsense",
	}
	for _, head := range heads {
		conn, err := net.Dial("tcp", n.Listen.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, head, "\r\n\r\n")
		conn.Read(make([]byte, 1))
		conn.Close()
	}
	var lines []byte
	poll.Until(t, "all requests are logged", func() bool {
		lines, _ = os.ReadFile(file)
		return strings.Count(string(lines), "\n") == len(heads)
	})

	found := strings.Fields(runLogTool(t, "fail2ban-regex", "--out", "ip", file, "nginx-botsearch"))
	slices.Sort(found) // a request is logged after its response, so the next request can be logged first
	if got, want := strings.Join(found, " "), "192.0.2.7 2001:db8::7"; got != want {
		t.Errorf("fail2ban finds %q, want %q", got, want)
	}
	var report struct {
		General struct {
			Valid int `json:"valid_requests"`
		}
	}
	if err := json.Unmarshal([]byte(runLogTool(t, "goaccess", file, "--log-format", "COMBINED", "-o", "json")), &report); err != nil {
		t.Fatal(err)
	}
	if report.General.Valid != len(heads) {
		t.Errorf("GoAccess reads %d of these lines:\n%s", report.General.Valid, lines)
	}
}
