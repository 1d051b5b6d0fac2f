//go:build root

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/repo"
	"github.com/meshgw/meshgw/test/rig"
)

// standInSystemctl describes the package's unit, with the machine's directory in place of /. The test starts a
// service that has been enabled.
const standInSystemctl = `#!/bin/sh
case "$*" in
"show --property=ExecStart meshgw.service") echo "ExecStart={ path=meshgw ; argv[]=meshgw agent --config $ROOT/etc/meshgw/meshgw.yaml ; ignore_errors=no }" ;;
"stop meshgw.service" | is-system-running) ;;
"enable --now meshgw.service") touch "$ROOT/enabled" ;;
*) echo "unexpected: systemctl $*" >&2; exit 1 ;;
esac
`

// A packagedMachine is a network namespace with a host name and the files of the package.
type packagedMachine struct {
	host
	root string
}

func newPackagedMachine(w *world, network *rig.LAN, name string) *packagedMachine {
	w.t.Helper()
	at, err := network.Add()
	if err != nil {
		w.t.Fatal(err)
	}
	m := &packagedMachine{host: host{process: &process{w: w, name: name}, Host: at}, root: filepath.Join(w.dir, name)}
	settings := repo.Read(w.t, "deploy/packages/meshgw.yaml")
	for path, content := range map[string]string{
		"etc/meshgw/meshgw.yaml": strings.NewReplacer(" /var/", " "+m.root+"/var/", " /etc/", " "+m.root+"/etc/").Replace(string(settings)),
		"bin/systemctl":          standInSystemctl,
		"bin/sudo":               "#!/bin/sh\nexec \"$@\"\n",
	} {
		path = filepath.Join(m.root, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o700)); err != nil {
			w.t.Fatal(err)
		}
	}
	return m
}

func (m *packagedMachine) shell(script string) *exec.Cmd {
	words := m.Command("unshare", "--uts", "sh", "-ec", "hostname "+m.name+"\n"+script)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir, cmd.Env = m.w.dir, []string{"ROOT=" + m.root, "PATH=" + m.root + "/bin:" + bin + ":" + os.Getenv("PATH")}
	return cmd
}

// follow runs commands of the guide, and compares their output with the guide's output.
func (m *packagedMachine) follow(commands, output string) string {
	t := m.w.t
	t.Helper()
	printed, err := m.shell(commands).CombinedOutput()
	out := strings.ReplaceAll(string(printed), m.root, "")
	for line := range strings.Lines(output) {
		if start, _, _ := strings.Cut(line, "..."); err == nil && !strings.Contains(out, start) {
			err = fmt.Errorf("the output lacks %q", start)
		}
	}
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", m.name, commands, err, out)
	}
	if os.Remove(m.root+"/enabled") == nil {
		m.cmd = m.shell("exec meshgw agent --config $ROOT/etc/meshgw/meshgw.yaml --ready-file " + m.name + ".ready")
		m.run()
		m.waitReady()
	}
	return out
}

// blocksOf returns the code blocks of one section of the deployment guide.
func blocksOf(t *testing.T, heading string, want int) (blocks []string) {
	t.Helper()
	page, err := os.ReadFile(repo.Path(t, "docs/deploy.md"))
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) != want {
		t.Fatalf("%q has %d code blocks, want %d: %v", heading, len(blocks), want, err)
	}
	return blocks
}

func TestNamespacesOfSixNodesAreSetUpByTheDeploymentGuide(t *testing.T) {
	t.Parallel()
	network, err := rig.NewLAN()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Remove)
	w := newWorld(t)
	var machines []*packagedMachine
	var hosts []*host
	for _, name := range []string{"eu-1", "eu-2", "us-1", "us-2", "apac-1", "apac-2"} {
		m := newPackagedMachine(w, network, name)
		machines, hosts = append(machines, m), append(hosts, &m.host)
	}
	first, blocks, began := machines[0], blocksOf(t, "Create the mesh", 6), time.Now()
	first.follow(blocks[0], blocks[1])
	token := regexp.MustCompile(`mgw1-\S+`).FindString(first.follow(blocks[2], blocks[3]))
	for _, m := range machines[1:] {
		region, _, _ := strings.Cut(m.name, "-")
		own := strings.NewReplacer("mgw1-...", token, "us-1", m.name, "region us", "region "+region)
		m.follow(own.Replace(blocks[4]), own.Replace(blocks[5]))
	}
	seeAlive(t, 6, hosts...)
	if took := time.Since(began); took > time.Minute {
		t.Errorf("the mesh was set up in %v, want under a minute", took)
	} else {
		t.Logf("the mesh was set up in %v", took.Round(time.Millisecond))
	}

	routes, services := "routes: [{name: app, upstream: app}]\nupstreams:\n- name: app\n  endpoints:\n", map[string]*httptest.Server{}
	for _, region := range []string{"eu", "us", "apac"} {
		service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, region) }))
		service.Listener.Close()
		if service.Listener, err = net.Listen("tcp", strings.TrimSuffix(first.IP, "1")+"254:0"); err != nil { // the address of the bridge
			t.Fatal(err)
		}
		service.Start()
		t.Cleanup(service.Close)
		services[region], routes = service, routes+fmt.Sprintf("  - {url: %q, region: %s}\n", service.URL, region)
	}
	w.save("routes.yaml", []byte(routes))
	eventually(t, "the routes are applied and the doctor finds nothing", func() error {
		if out, err := machines[3].shell(blocksOf(t, "Apply your routes", 1)[0]).CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	first.listen.HTTP = first.IP + ":80"
	if got, err := first.get("/"); err != nil || got.body != "eu" {
		t.Errorf("got %+v, %v", got, err)
	}
	services["eu"].Close()
	eventually(t, "another region takes over", func() error {
		if got, err := first.get("/"); err != nil || got.status != 200 || got.header.Get("x-meshgw-via") != "eu-1" {
			return fmt.Errorf("got %+v, %w", got, err)
		}
		return nil
	})
}
