//go:build root

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// firefox drives a headless Firefox by its protocol Marionette, whose messages are JSON with a length prefix.
type firefox struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

// startFirefox starts a browser that accepts any certificate. It resolves no names, so it stays on this machine.
func startFirefox(t *testing.T) *firefox {
	t.Helper()
	profile := t.TempDir()
	const preferences = `user_pref("marionette.port", 0);
user_pref("network.dns.disabled", true);
user_pref("network.proxy.type", 0);
`
	if err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", profile)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		late := time.AfterFunc(20*time.Second, func() { _ = cmd.Process.Kill() })
		defer late.Stop()
		_ = cmd.Wait()
	})
	f := &firefox{t: t}
	eventuallyWithin(t, 2*time.Minute, "Firefox listens", func() error {
		port, err := os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
		if err == nil {
			f.conn, err = net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
		}
		return err
	})
	f.in = bufio.NewReader(f.conn)
	f.receive() // the greeting
	f.call("WebDriver:NewSession", map[string]any{"acceptInsecureCerts": true})
	t.Cleanup(func() {
		defer f.conn.Close()
		f.call("Marionette:Quit", map[string]any{})
	})
	return f
}

func (f *firefox) receive() []byte {
	f.t.Helper()
	_ = f.conn.SetDeadline(time.Now().Add(2 * time.Minute))
	var length int
	if _, err := fmt.Fscanf(f.in, "%d:", &length); err != nil {
		f.t.Fatal(err)
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(f.in, message); err != nil {
		f.t.Fatal(err)
	}
	return message
}

// call runs a command, and returns its result as JSON.
func (f *firefox) call(command string, parameters map[string]any) string {
	f.t.Helper()
	message, _ := json.Marshal([]any{0, 1, command, parameters})
	if _, err := fmt.Fprintf(f.conn, "%d:%s", len(message), message); err != nil {
		f.t.Fatal(err)
	}
	var response [4]json.RawMessage // the type, the ID, the error and the result
	if err := json.Unmarshal(f.receive(), &response); err != nil || string(response[2]) != "null" {
		f.t.Fatalf("%s: %v %s", command, err, response[2])
	}
	return string(response[3])
}

func (f *firefox) do(script string) string {
	f.t.Helper()
	return f.call("WebDriver:ExecuteScript", map[string]any{"script": script, "args": []any{}})
}

// shows waits until the text of an element contains part.
func (f *firefox) shows(selector, part string) {
	f.t.Helper()
	eventuallyWithin(f.t, 40*time.Second, selector+" shows "+part, func() error {
		if text := f.do(fmt.Sprintf("return document.querySelector(%q)?.innerText", selector)); !strings.Contains(text, part) {
			return fmt.Errorf("got %s", text)
		}
		return nil
	})
}
