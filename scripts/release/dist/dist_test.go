package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// These tests install what `make dist` has built, each on a machine of its own: an
// overlay of this one's file system, with a network and processes that end with the
// test. They need root and Debian.

// built returns the only file of the release that fits the pattern.
func built(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob("../../../dist/" + pattern)
	if err != nil || len(found) != 1 {
		t.Fatalf("%q fits %q in dist: run make dist first", found, pattern)
	}
	path, err := filepath.Abs(found[0])
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// inMachine runs a shell script as root of a new machine, with the file at /package,
// and returns what it prints.
func inMachine(t *testing.T, file, script string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"changes", "work", "root"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	const start = `
mount -t tmpfs none "$1" && mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
rm -rf "$1/root/etc/meshgw" "$1/root/var/lib/meshgw" # a scenario of scripts/chaos/run that was killed leaves them
mount -t proc proc "$1/root/proc" && mount --bind /dev "$1/root/dev" && mount -t tmpfs none "$1/root/run"
cp "$2" "$1/root/package"
ip link set lo up
echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start
exec chroot "$1/root" sh -euc "$3"`
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-euc", start, "sh", dir, file, script)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive", "HOME=/root"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return string(out)
}

func wantText(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("no %q in:\n%s", text, out)
		}
	}
}

// ask is a shell function that asks until there is a response.
const ask = `ask() { curl --silent --show-error --fail --retry 50 --retry-delay 0 --retry-max-time 20 --retry-all-errors "$@"; }
`

// The unit's own command, as its own user.
const runUnit = ask + `
command=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/meshgw.service)
cd / && setsid runuser -u meshgw -- $command 2>/log &
ask http://127.0.0.1/ || { cat /log; exit 1; }
meshgw doctor || true
`

func TestTheDebOnANewMachine(t *testing.T) {
	t.Parallel()
	out := inMachine(t, built(t, "meshgw_*_amd64.deb"), `
dpkg -i /package
stat -c '%n %U:%G %a' /etc/meshgw/*
`+runUnit+`
pkill -KILL meshgw
python3 -m http.server 3000 --directory /usr/share/meshgw 2>/dev/null &
meshgw agent --data-dir /tmp/data --upstream http://127.0.0.1:3000 2>/dev/null &
ask http://127.0.0.1:8080/routes.yaml
serf version
bash -ic '. /usr/share/bash-completion/completions/meshgw && complete -p meshgw'
test -s /usr/share/man/man1/meshgw-routes-apply.1
pkill -KILL meshgw
dpkg --purge meshgw
ls /usr/bin/meshgw /usr/bin/serf /etc/meshgw 2>&1 || true
`)
	wantText(t, out, "/meshgw.yaml root:meshgw 640", "/routes.yaml root:meshgw 640")
	wantText(t, out, "meshgw is running", "Which requests go where", "Agent Protocol: 5", "complete", "cannot access '/usr/bin/serf'", "cannot access '/etc/meshgw'")
}

// A stand-in for systemctl says what it is asked for, and that the node does not start.
func TestTheDebFollowsPolicyAndIsConfiguredInAnyCase(t *testing.T) {
	t.Parallel()
	for policy, asked := range map[string]bool{"101": false, "0": true} {
		out := inMachine(t, built(t, "meshgw_*_amd64.deb"), `
mkdir -p /run/systemd/system
ln -sf /nowhere /usr/bin/serf
printf '#!/bin/sh\necho "asked: $*"\ncase "$*" in *restart*|*is-active*) exit 1;; esac' > /usr/bin/systemctl
printf '#!/bin/sh\nexit `+policy+`' > /usr/sbin/policy-rc.d
chmod 755 /usr/bin/systemctl /usr/sbin/policy-rc.d
dpkg -i /package
dpkg-query -W -f '${Status}\n' meshgw
`)
		wantText(t, out, "install ok installed")
		if got := strings.Contains(out, "asked: try-restart meshgw.service"); got != asked {
			t.Errorf("policy %s: restarted: %v\n%s", policy, got, out)
		}
	}
}

// The commands of the pages as they stand there, at the pace of somebody who types them.
func TestTheFirstCommandsOfTheDocs(t *testing.T) {
	t.Parallel()
	var typed strings.Builder
	for _, part := range []struct{ page, heading string }{{"README.md", "Install"}, {"docs/tutorial-mesh.md", "Add two more nodes"}} {
		page, err := os.ReadFile("../../../" + part.page)
		if err != nil {
			t.Fatal(err)
		}
		_, section, _ := strings.Cut(string(page), "\n## "+part.heading+"\n")
		_, commands, _ := strings.Cut(section, "```sh\n")
		commands, _, _ = strings.Cut(commands, "```")
		commands = strings.ReplaceAll(commands, "\\\n", "")
		typed.WriteString(strings.ReplaceAll(commands, "\n", "\nsleep 2\n"))
	}
	typed.WriteString("curl -fs --retry 5 --retry-connrefused http://127.0.0.1:8081/\nmeshgw status\n")
	out := inMachine(t, built(t, "meshgw_*_amd64.deb"), "dpkg -i /package\nmkdir /try && cd /try\n"+typed.String())
	wantText(t, out, "Directory listing", "serving, region default")
	if n := strings.Count(out, "<title>Directory listing"); n != 2 {
		t.Errorf("%d of 2 requests got the service's page:\n%s", n, out)
	}
}

// The steps are those of a release without packages.
func TestTheDebOnAMachineSetUpByHand(t *testing.T) {
	t.Parallel()
	out := inMachine(t, built(t, "meshgw_*_amd64.deb"), `
useradd --system --home-dir /var/lib/meshgw meshgw
install -d -m 755 /etc/meshgw
install -d -m 700 -o meshgw /var/lib/meshgw
echo '{listen: {http: ":80"}, data_dir: /var/lib/meshgw}' > /etc/meshgw/meshgw.yaml
for name in meshgw serf; do printf '#!/bin/sh\necho old' > /usr/local/bin/$name; chmod 755 /usr/local/bin/$name; done
printf '[Service]\nExecStart=/usr/local/bin/meshgw agent\n' > /etc/systemd/system/meshgw.service
dpkg -i /package
meshgw version
echo "settings $(cat /etc/meshgw/meshgw.yaml), $(stat -c '%U:%G %a' /etc/meshgw/meshgw.yaml)"
readlink /usr/bin/serf || echo no link
rm /usr/local/bin/meshgw /etc/systemd/system/meshgw.service
meshgw version
`)
	wantText(t, out, "rm /usr/local/bin/meshgw /etc/systemd/system/meshgw.service && systemctl daemon-reload", "\nold", "settings {listen:", ", root:meshgw 640", "no link", "\nmeshgw ")
}

func TestTheRpm(t *testing.T) {
	t.Parallel()
	out := inMachine(t, built(t, "meshgw-[0-9]*.x86_64.rpm"), `
rpm --checksig --nosignature /package
rpm --install --nodeps /package
`+runUnit+`
pkill -KILL meshgw
rpm --erase --nodeps meshgw
ls /usr/bin/meshgw /usr/bin/serf 2>&1 || true
`)
	wantText(t, out, "digests OK", "meshgw is running", "cannot access '/usr/bin/meshgw'", "cannot access '/usr/bin/serf'")
}

// The image's files are the whole file system, and its settings start the program.
func TestTheImage(t *testing.T) {
	t.Parallel()
	image := readImage(t, built(t, "meshgw_*_image.tar"))
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	unpack(t, mutate.Extract(image), root)
	if user, _, _ := strings.Cut(config.Config.User, ":"); user != "65532" {
		t.Errorf("the image runs as %q", user)
	}
	command := strings.Join(append(config.Config.Entrypoint, config.Config.Cmd...), " ")
	const start = ask + `
ip link set lo up
env -i $2 /usr/sbin/chroot --userspec 65532:65532 "$1" $3 2>"$1/log" &
ask http://127.0.0.1:9901/readyz || { cat "$1/log"; exit 1; }
env -i $2 /usr/sbin/chroot --userspec 65532:65532 "$1" $4
curl --silent http://127.0.0.1:8080/`
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--pid", "--fork", "--kill-child", "sh", "-euc", start, "sh", root, strings.Join(config.Config.Env, " "), command,
		strings.Join(config.Config.Healthcheck.Test[1:], " "))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	wantText(t, string(out), "no_route")
	if info, err := os.Stat(filepath.Join(root, "etc/ssl/certs/ca-certificates.crt")); err != nil || info.Size() < 100_000 {
		t.Errorf("certificates of authorities: %v, %v", info, err)
	}
}

func TestEachImageArchiveHasWhatDockerAndContainerdLookFor(t *testing.T) {
	t.Parallel()
	for _, program := range programNames {
		path := built(t, program+"_*_image.tar")
		names := strings.Fields(mustRun(t, ".", nil, "tar", "--list", "--absolute-names", "--file", path))
		for _, want := range []string{"oci-layout", "index.json", "manifest.json"} {
			if !slices.Contains(names, want) {
				t.Errorf("%s lacks %s: %q", program, want, names)
			}
		}
		if _, err := tarball.ImageFromPath(path, nil); err != nil {
			t.Errorf("%s: %v", program, err)
		}
	}
}

func TestTheImagesOfTheOtherPrograms(t *testing.T) {
	t.Parallel()
	for program, option := range map[string]string{"meshgw-docker": "-traefik", "meshgw-kubernetes": "-namespace", "meshgw-xds": "-upstreams", "meshgw-events": "-broker"} {
		image := readImage(t, built(t, program+"_*_image.tar"))
		config, err := image.ConfigFile()
		if err != nil {
			t.Fatal(err)
		}
		root := t.TempDir()
		unpack(t, mutate.Extract(image), root)
		out, err := exec.CommandContext(t.Context(), "/usr/sbin/chroot", append([]string{"--userspec", config.Config.User, root}, append(config.Config.Entrypoint, "--help")...)...).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v: %s", program, err, out)
		}
		wantText(t, string(out), option)
	}
}

// The programs that run beside a node come with a unit and a file for their options.
func TestTheDebsOfProgramsBesideANode(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ url, want string }{
		"meshgw-xds":    {"http://127.0.0.1:18001/healthz", "ok\n"},
		"meshgw-events": {"http://127.0.0.1:8090/metrics", "meshgw_events_broker_up 0\n"}, // this machine has none
	} {
		out := inMachine(t, built(t, name+"_*_amd64.deb"), "name="+name+" url="+test.url+"\n"+ask+`
dpkg -i /package
stat -c '%n %U:%G %a' /etc/default/$name
. /etc/default/$name
cd / && eval "setsid runuser -u meshgw -- $(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/$name.service)" 2>/log &
ask $url || { cat /log; exit 1; }
pkill -KILL $name
dpkg --purge $name
ls /usr/bin/$name /etc/default/$name 2>&1 || true
`)
		wantText(t, out, "/etc/default/"+name+" root:root 600", test.want, "cannot access '/usr/bin/"+name+"'", "cannot access '/etc/default/"+name+"'")
	}
}

func readImage(t *testing.T, path string) v1.Image {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	dir := t.TempDir()
	unpack(t, file, dir)
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	for {
		manifest, err := index.IndexManifest()
		if err != nil || len(manifest.Manifests) == 0 {
			t.Fatalf("%+v, %v", manifest, err)
		}
		first := manifest.Manifests[0] // of amd64
		if first.MediaType.IsImage() {
			image, err := index.Image(first.Digest)
			if err != nil {
				t.Fatal(err)
			}
			return image
		}
		if index, err = index.ImageIndex(first.Digest); err != nil {
			t.Fatal(err)
		}
	}
}

func unpack(t *testing.T, r io.Reader, dir string) {
	t.Helper()
	for archive := tar.NewReader(r); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.Clean("/"+header.Name))
		if header.Typeflag == tar.TypeDir {
			if err := errors.Join(os.MkdirAll(path, header.FileInfo().Mode()), os.Chown(path, header.Uid, header.Gid)); err != nil {
				t.Fatal(err)
			}
			continue
		}
		var data bytes.Buffer
		if _, err := io.Copy(&data, archive); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data.Bytes(), header.FileInfo().Mode())); err != nil {
			t.Fatal(err)
		}
	}
}
