// Command dist builds the release artifacts into the directory dist: archives, packages, container
// images, the Helm chart, software bills of materials and checksums. Run it from the root of the
// repository.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var r release
	platforms := flag.String(
		"platforms",
		"linux/amd64,linux/arm64,darwin/amd64,darwin/arm64",
		"`LIST` of systems and processors to build for",
	)
	flag.StringVar(&r.dir, "out", "dist", "`DIRECTORY` to write to; what is in it is deleted")
	flag.StringVar(
		&r.only,
		"only",
		"",
		"build only the archives, packages and images of these `PROGRAMS`, separated by commas",
	)
	flag.Parse()
	for platform := range strings.SplitSeq(*platforms, ",") {
		system, arch, _ := strings.Cut(platform, "/")
		r.platforms = append(r.platforms, target{system, arch})
	}
	if err := r.build(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// A release is built from one commit.
type release struct {
	dir       string
	platforms []target
	only      string // if set, the names of the only programs to build, separated by commas
	version   string // semantic version, as the programs print it
	commit    string
	time      time.Time // the time of the commit, which all files get
}

// A target is a system and its processor, in Go's names.
type target struct{ system, arch string }

func (t target) String() string { return t.system + "_" + t.arch }

// work is the directory of what goes into several files of the release.
func (r *release) work(name ...string) string {
	return filepath.Join(append([]string{r.dir, "build"}, name...)...)
}

func (r *release) build(ctx context.Context) error {
	if err := os.RemoveAll(r.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(r.work(), 0o755); err != nil {
		return err
	}
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"version", r.readCommit},
		{"programs", r.compile},
		{"manual pages and completions", r.document},
		{"archives", r.archive},
		{"packages", r.pack},
		{"images", r.images},
		{"chart", r.chart},
		{"bill of materials", r.listMaterials},
		{"checksums", r.sum},
	} {
		if r.only != "" && (step.name == "chart" || step.name == "bill of materials") {
			continue
		}
		fmt.Println(step.name)
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return os.RemoveAll(r.work())
}

// readCommit takes the version from the source, and the commit and its time from Git.
func (r *release) readCommit(ctx context.Context) error {
	printed, err := output(ctx, "go", "run", "-tags", "man", "./cmd/meshgw", "--version")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(printed, "meshgw %s", &r.version); err != nil {
		return fmt.Errorf("read %q: %w", printed, err)
	}
	r.commit, err = output(ctx, "git", "describe", "--always", "--dirty", "--abbrev=12", "--exclude", "*")
	if err != nil {
		return err
	}
	seconds, err := output(ctx, "git", "log", "-1", "--format=%cI")
	if err != nil {
		return err
	}
	r.time, err = time.Parse(time.RFC3339, seconds)
	return err
}

// compile builds the programs for every platform.
func (r *release) compile(ctx context.Context) error {
	return r.forPlatforms((*program).runsOn, func(t target, p *program) error { return r.compileFor(ctx, t, p) })
}

func (r *release) compileFor(ctx context.Context, t target, p *program) error {
	to, err := filepath.Abs(r.work(t.String()))
	if err != nil {
		return err
	}
	ldflags := "-s -w -X github.com/meshgw/meshgw/internal/version.commit=" + r.commit
	args := []string{"build", "-trimpath", "-ldflags", ldflags, "-o", to + "/"}
	cmd := exec.CommandContext(ctx, "go", append(args, p.packages...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+t.system, "GOARCH="+t.arch)
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// document writes what describes the commands: the program itself makes it.
func (r *release) document(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "go", "run", "-tags", "man", "./cmd/meshgw", "man", r.work("man"))
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return err
	}
	if err := os.Mkdir(r.work("completion"), 0o755); err != nil {
		return err
	}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		script, err := output(ctx, "go", "run", "-tags", "man", "./cmd/meshgw", "completion", shell)
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.work("completion", "meshgw."+shell), []byte(script+"\n"), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// listMaterials names the modules and licenses in each program that has an archive, in CycloneDX.
func (r *release) listMaterials(ctx context.Context) error {
	for _, p := range r.programs() {
		if p.archive == nil {
			continue
		}
		file, err := filepath.Abs(filepath.Join(r.dir, p.name+"_"+r.version+"_sbom.cdx.json"))
		if err != nil {
			return err
		}
		binary, err := filepath.Abs(r.work(r.platforms[0].String(), p.name))
		if err != nil {
			return err
		}
		cmd := exec.CommandContext(ctx, "go", "-C", "scripts/release/dist", "tool", "cyclonedx-gomod",
			"bin", "-json", "-licenses", "-version", "v"+r.version, "-output", file, binary)
		if out, err := cmd.CombinedOutput(); err != nil { // hides warnings about modules without a license
			return fmt.Errorf("%s: %w: %s", p.name, err, out)
		}
	}
	return nil
}

// output runs a command and returns what it prints.
func output(ctx context.Context, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}
