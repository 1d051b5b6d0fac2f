package main

import (
	"context"
	"errors"
	"fmt"
	"io"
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
