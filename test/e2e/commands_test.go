package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/repo"
)

// typed runs a line as it is printed, in a shell whose commands ask p.
func (p *process) typed(line string) (string, error) {
	ctx, cancel := context.WithTimeout(p.w.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "HOME="+programs.Home(p.w.t), "MESHGW_ADMIN="+p.listen.Admin, "SERF_RPC_ADDR="+p.listen.RPC)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// works fails the test unless a command is understood and answers something. Some say no
// by exit code 1, where they find what they look for, and curl by 7 if nobody listens.
func (p *process) works(line string) {
	p.w.t.Helper()
	out, err := p.typed(line)
	if code := exitCode(err); (code != 0 && code != 1 && (code != 7 || !strings.HasPrefix(line, "curl "))) || strings.TrimSpace(out) == "" || strings.Contains(out, "too large") || strings.HasPrefix(out, "meshgw: ") {
		p.w.t.Errorf("%s: exit %d: %s", line, exitCode(err), out)
	}
}

// commandsOfTheDoctor reads those that its findings can have; see the test of that package.
func commandsOfTheDoctor(t *testing.T, arguments map[string]string) (all []string) {
	t.Helper()
	var source []byte
	for _, path := range repo.Glob(t, "node/doctor/commands.go", "node/*/findings.go") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, text...)
	}
	for _, m := range regexp.MustCompile(`"((?:meshgw|ip|ss|date) [^"]*)"`).FindAllStringSubmatch(string(source), -1) {
		line := m[1]
		if line == "meshgw remove " {
			continue // it needs a failed node, which the tests of members have
		}
		if strings.HasSuffix(line, " ") {
			if arguments[line] == "" {
				t.Errorf("%q is new: give it an argument here", line)
			}
			line += arguments[line]
		}
		if !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	if len(all) < 15 {
		t.Fatalf("found only %q", all)
	}
	return all
}

func TestEveryCommandOfAFindingWorksAsPrinted(t *testing.T) {
	t.Parallel()
	for _, endpoints := range []int{6, 60} {
		t.Run(fmt.Sprintf("%d endpoints", endpoints), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			urls := []string{upstream(t, "well").URL}
			for range endpoints - 1 {
				urls = append(urls, "http://"+freePort(t)+"/a-path-that-is-as-long-as-some-are")
			}
			other, wrong := w.routeFile("other.yaml", "/other", urls...), w.save("wrong.yaml", []byte("rutes: []\n"))
			a := w.start("a", "--routes", w.routeFile("routes.yaml", "/", urls...))
			b := w.start("b", "--join", a.listen.Gossip)
			allSee(t, a, b)
			eventually(t, "half of the endpoints are out", func() error {
				for range endpoints {
					_, _ = a.get("/")
				}
				if out, err := a.typed("meshgw doctor"); err == nil || !strings.Contains(out, "is unhealthy") {
					return fmt.Errorf("%w: %s", err, out)
				}
				return nil
			})
			out, _ := a.typed("meshgw doctor --admin " + a.listen.Admin)
			printed := regexp.MustCompile(`(?m)^ +(?:run|list): (.*)$`).FindAllStringSubmatch(out, -1)
			if len(printed) == 0 {
				t.Fatal(out)
			}
			tried := map[string]bool{}
			for _, m := range printed {
				if !tried[m[1]] {
					tried[m[1]] = true
					a.works(m[1])
				}
			}
			trace := regexp.MustCompile(`meshgw trace (\S+)`).FindStringSubmatch(out)
			id := "none"
			if trace != nil {
				id = trace[1]
			} else if got, err := a.get("/"); err == nil {
				id = got.header.Get("x-request-id")
			}
			a.works("meshgw endpoint-set put left.behind")
			a.works("meshgw region drain default")
			a.works("meshgw routes apply " + w.save("teams.yaml", []byte("teams: [{name: shop, areas: {hosts: shop.test}}]\n")))
			for _, line := range commandsOfTheDoctor(t, map[string]string{
				"meshgw status --upstream ": "orders", "ip route get ": "127.0.0.1", "meshgw trace ": id, "meshgw undrain ": "b",
				"meshgw routes validate ": wrong, "meshgw routes diff ": other, "meshgw endpoint-set remove ": "left.behind --region default",
				"meshgw routes undo ": "1 --dry-run", "meshgw region undrain ": "default",
				"meshgw endpoint undrain ": urls[0], "meshgw team show --team ": "shop",
			}) {
				a.works(line)
			}
			a.works("serf query -timeout=2s meshgw-health orders")
		})
	}
}
