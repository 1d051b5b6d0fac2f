package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/repo"
)

func TestCommandsOfTheManual(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	page, err := os.ReadFile(repo.Path(t, "docs/events.md"))
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir, nats, listen := t.TempDir(), freePort(t), freePort(t)
	for name, command := range map[string]string{ // this program stands for each of them
		"nats-server":   fmt.Sprintf("MESHGW_EVENTS_TEST=nats exec '%s' %d '%s'", self, nats, t.TempDir()),
		"meshgw-events": fmt.Sprintf(`MESHGW_EVENTS_TEST=copy exec '%s' "$@"`, self),
		"curl":          fmt.Sprintf(`MESHGW_EVENTS_TEST=curl exec '%s' "$@"`, self),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+command+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	refused := false
	s := startService(t, func(w http.ResponseWriter, _ string) {
		if !refused { // so that there is a dead letter
			refused = true
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	here := strings.NewReplacer("127.0.0.1:4222", address(nats), "127.0.0.1:8090", address(listen), "127.0.0.1:8080", s.address, "--deliver", "--listen "+address(listen)+" --deliver")
	run := func(block []byte) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", here.Replace(string(block)))
		cmd.Env, cmd.Dir = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH")), t.TempDir()
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		out, err := os.Create(filepath.Join(t.TempDir(), "out")) // no pipe, since what it starts goes on
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		cmd.Stdout, cmd.Stderr = out, out
		err = cmd.Run()
		t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		text, _ := os.ReadFile(out.Name())
		if err != nil {
			t.Fatalf("%s: %v\n%s", block, err, text)
		}
		return string(text)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has %d blocks of commands", len(blocks))
	}
	run(blocks[0][1])
	p := &program{t: t, url: "http://" + address(listen)}
	poll.Within(t, patience, "there is a dead letter", p.metric(`meshgw_events_dead_letters{topic="orders"} 1`))
	if out := run(blocks[1][1]); !strings.Contains(out, "400 Bad Request") || !strings.Contains(out, "1 published to orders again") {
		t.Error(out)
	}
	if got := s.waitFor(1); got[0].body != `{"article": 7}` {
		t.Errorf("got %+v", got)
	}
}

// runCurl knows what the manual uses: --retry, and -d before its data.
func runCurl(args []string) error {
	data := args[slices.Index(args, "-d")+1]
	for tries := 1; ; tries++ {
		resp, err := http.Post(args[len(args)-1], "application/x-www-form-urlencoded", strings.NewReader(data))
		if err == nil {
			_ = resp.Body.Close()
			if resp.StatusCode < 500 { // else --retry goes on, too
				return nil
			}
			err = errors.New(resp.Status)
		}
		if tries == 10 {
			return err
		}
		time.Sleep(time.Second << (tries - 1))
	}
}
