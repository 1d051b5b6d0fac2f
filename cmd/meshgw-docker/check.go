package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/traefik"
)

func checkCommand(s *settings) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Print the faults in the containers' labels, and the differences from Traefik",
		Long: `check reads the labels of this host's containers. It needs no node and changes nothing.
It exits with 1 if some requests would not be served as the labels ask.`,
		Example: "  meshgw-docker check\n  meshgw-docker check --traefik --routes",
		Args:    cli.NoArgs,
	}
	printsRoutes := cmd.Flags().Bool("routes", false, "also print the route file that the labels produce")
	cmd.Flags().StringVar(&s.traefikStaticFile, "traefik-static-file", "",
		"`FILE` with Traefik's static configuration, to check the middlewares of its entry points")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := s.complete(); err != nil {
			return cli.Usage(err)
		}
		return s.check(cmd.Context(), cmd.OutOrStdout(), *printsRoutes)
	}
	return cmd
}

func (s *settings) check(ctx context.Context, out io.Writer, printsRoutes bool) error {
	listed, listErr := s.engine.List(ctx, s.wants)
	if listErr != nil && listed == nil {
		return listErr
	}
	var inventory engine.Inventory
	inventory.Replace(time.Now(), inventory.Mark(), listed)
	p, err := s.translate("host", inventory.Containers())
	if err != nil {
		return err
	}
	noteSwarmTasks(p, inventory.Containers())
	var report strings.Builder
	if printsRoutes {
		for i := range p.Table.Routes {
			p.Table.Routes[i].Created = "" // it only ranks the containers by age, and is not a real date
		}
		file, err := routefile.EncodeYAML(&p.Table)
		if err != nil {
			return err
		}
		report.WriteString(printable.Lines(string(file)) + "\n")
	}
	faults := 0
	if listErr != nil {
		faults++
		report.WriteString(printable.Line("error: "+listErr.Error()) + "\n")
	}
	if file := s.traefik.File; file != nil {
		for _, err := range file.BrokenFiles() {
			faults++
			report.WriteString(printable.Line("error: --traefik-file: "+err.Error()) + "\n")
		}
		for _, err := range file.FaultyObjects() { // a router that uses the object has an error of its own
			report.WriteString(printable.Line("note: --traefik-file: "+err.Error()) + "\n")
		}
	}
	if s.readsTraefik {
		problems, note := s.checkEntryPoints(ctx)
		for _, problem := range problems {
			faults++
			report.WriteString(printable.Line("error: "+problem) + "\n")
		}
		if note != "" {
			report.WriteString("note: " + note + "\n")
		}
	}
	for _, n := range p.Notes {
		kind := "note"
		if n.IsFault {
			kind = "error"
			faults++
		}
		line := fmt.Sprintf("%s: container %s: %s: %s", kind, n.Container, n.Label, n.Text)
		report.WriteString(printable.Line(line) + "\n")
	}
	if s.readsTraefik {
		report.WriteString("note: " + traefik.Caveat + "\nnote: " + traefik.Slashes + "\n")
	}
	fmt.Fprintf(&report, "routes: %d, errors: %d\n", len(p.Table.Routes), faults)
	if _, err := io.WriteString(out, report.String()); err != nil || faults == 0 {
		return err
	}
	return errors.New("some requests would not be served as the labels ask")
}

// checkEntryPoints compares the flags with Traefik's static configuration. A middleware of an entry point guards routers
// whose labels do not mention it.
func (s *settings) checkEntryPoints(ctx context.Context) (problems []string, note string) {
	compare := func(source string, static traefik.Static) {
		for _, pair := range static.Unrepeated(s.traefik) {
			const format = "%s: the middleware of an entry point would be dropped: add --traefik-entrypoint-middlewares %s"
			problems = append(problems, fmt.Sprintf(format, source, pair))
		}
	}
	if s.traefikStaticFile != "" {
		static, err := readStaticFile(s.traefikStaticFile)
		if err != nil {
			return []string{"--traefik-static-file: " + err.Error()}, ""
		}
		compare(s.traefikStaticFile, static)
	}
	const advice = "name its static configuration with --traefik-static-file"
	launches, err := s.engine.Launches(ctx, traefik.IsProgram)
	if err != nil {
		return append(problems, "look for Traefik's container: "+err.Error()), ""
	}
	if len(launches) == 0 && s.traefikStaticFile == "" {
		return nil, "no container runs Traefik, so the middlewares of its entry points are not checked: " + advice
	}
	for _, l := range launches {
		static, isComplete := traefik.StaticOf(l)
		if !isComplete && s.traefikStaticFile == "" {
			problems = append(problems, "container "+l.Name+": Traefik may read its entry points from a file: "+advice)
		}
		compare("container "+l.Name, static)
	}
	return problems, ""
}

func readStaticFile(path string) (traefik.Static, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return traefik.Static{}, err
	}
	return traefik.ParseStatic(path, data)
}

// noteSwarmTasks names the containers of Swarm services. Their deploy.labels belong to the service, so no container shows
// them.
func noteSwarmTasks(p *plan.Plan, containers []engine.Container) {
	for i := range containers {
		c := &containers[i]
		if service := c.Labels["com.docker.swarm.service.name"]; service != "" && c.IsRunning {
			p.Remark(
				c,
				"deploy.labels",
				"the labels of the Swarm service %s are not read; move them from deploy.labels to labels",
				service,
			)
		}
	}
}
