package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

func TestTheAccessLogFileIsReopened(t *testing.T) {
	file := filepath.Join(t.TempDir(), "access.log")
	n := nodetest.Start(t, nodetest.Config{
		Routes: `routes: [{name: all, respond: {status: 200}}]`,
		Args:   []string{"--access-log-file", file, "--log-level", "warn", "--log-format", "console"}, // neither applies to the file
	})
	for how, reopen := range map[string]func() error{
		"SIGUSR1": func() error { return n.Signal(syscall.SIGUSR1) },
		"SIGHUP":  func() error { return n.Signal(syscall.SIGHUP) },
		"reload":  func() error { return n.Admin.Reload(t.Context()) },
	} {
		if err := os.Rename(file, file+".1"); err != nil {
			t.Fatal(err)
		}
		if err := reopen(); err != nil {
			t.Fatal(err)
		}
		poll.NoError(t, how+" makes the node log to a new file", func() error {
			resp, err := http.Get("http://" + n.Listen.HTTP + "/" + how)
			if err != nil {
				return err
			}
			resp.Body.Close()
			data, err := os.ReadFile(file)
			if err == nil && !strings.Contains(string(data), `"path":"/`+how+`"`) {
				return fmt.Errorf("the file has %q", data)
			}
			return err
		})
	}
	if strings.Contains(n.Log(), "request_id") {
		t.Errorf("requests were also logged to standard error:\n%s", n.Log())
	}
}
