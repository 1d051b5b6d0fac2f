//go:build sso

package sso

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// patience is long, because a browser starts slowly on a busy machine.
const patience = 3 * time.Minute

// A browser is one tab, which testdata/browser.mjs drives.
type browser struct {
	t      *testing.T
	driver string // the URL of that script
}

// installScripts copies a directory of scripts, installs their dependencies, and returns the copy.
func installScripts(t *testing.T, source string) string {
	t.Helper()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(source)))
	check(t, rig.Run("", "npm", "install", "--prefix", dir, "--prefer-offline", "--no-package-lock", "--ignore-scripts", "--no-audit", "--no-fund"))
	return dir
}

func startBrowser(t *testing.T, dir, kind, program string) *browser {
	t.Helper()
	path, err := exec.LookPath(program)
	check(t, err)
	port := strconv.Itoa(rig.FreePort(t))
	cmd := exec.Command("node", "browser.mjs", kind, path, port)
	cmd.Dir = dir
	nodetest.Run(t, program, cmd)
	b := &browser{t, "http://127.0.0.1:" + port}
	t.Cleanup(func() {
		if _, err := b.command("/close", ""); err != nil {
			t.Errorf("close the browser: %v", err)
		}
	})
	poll.Within(t, patience, program+" has started", func() error {
		_, err := b.command("/evaluate", "1")
		return err
	})
	return b
}

func (b *browser) command(path, argument string) (string, error) {
	return call(http.DefaultClient, http.MethodPost, b.driver+path, argument)
}

func (b *browser) open(url string) {
	b.t.Helper()
	_, err := b.command("/open", url)
	check(b.t, err)
}

// evaluate returns the value of a JavaScript expression as text. It waits for a promise.
func (b *browser) evaluate(expression string) string {
	b.t.Helper()
	value, err := b.command("/evaluate", expression)
	check(b.t, err)
	return value
}

// reaches waits until a JavaScript condition holds in the tab. Meanwhile it runs the statements in action again and
// again, to click through the pages on the way.
func (b *browser) reaches(condition, action string) {
	b.t.Helper()
	script := fmt.Sprintf(`(() => {
		if (%s) return "reached";
		addEventListener("beforeunload", () => { window.isLeaving = true; }); // another click would cancel the navigation
		if (document.readyState === "complete" && !window.isLeaving) { %s }
		return location.href.slice(0, 300) + " shows " + document.body.innerText;
	})()`, condition, action)
	poll.Within(b.t, patience, condition, func() error {
		got, err := b.command("/evaluate", script)
		if err == nil && got != "reached" {
			time.Sleep(300 * time.Millisecond) // a page needs time to react to the action
			return fmt.Errorf("the tab at %s", got)
		}
		return err
	})
}

// shows is a condition for reaches.
func shows(text string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", text) }

// call sends a request, and returns the body of a response with the status 200.
func call(client *http.Client, method, url, body string) (string, error) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s: status %d: %s", method, url, response.StatusCode, text)
	}
	return string(text), err
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
