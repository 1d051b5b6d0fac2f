package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

var (
	errClosed    = errors.New("some paths would answer 503, or some paths or ports would not be served")
	errNoIngress = errors.New("no Ingress was checked")
)

func checkCommand() *cobra.Command {
	var (
		files   []string
		options ingressFlags
	)
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Show how Ingresses would be served differently than by ingress-nginx",
		Long: `Show for each Ingress what would be different from ingress-nginx. The command reads the
cluster, or the files that you name, and changes nothing. Give it the same flags as the
controller. It exits with 1 if a path would answer 503, if a path or TCP port would not be
served, if a document cannot be read, or if it finds no Ingress of the class.`,
		Example: `  meshgw-kubernetes check --ingress-config ingress-nginx/ingress-nginx-controller
  meshgw-kubernetes check -f ingresses.yaml`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: name files with -f", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			settings := ingress.Settings{Settings: derive.Settings{Region: "check"}, IsPart: len(files) > 0}
			if settings.Options, err = options.read(); err != nil {
				return cli.Usage(err)
			}
			var in *checkInput
			if settings.IsPart {
				in, err = readFiles(files)
			} else {
				in, err = readCluster(cmd.Context())
			}
			if err != nil {
				return err
			}
			return printCheck(cmd.OutOrStdout(), in, settings)
		},
	}
	const usage = "YAML or JSON `FILE` with Ingresses and the objects that they refer to, or - for standard input; may be repeated (default: the whole cluster)"
	cmd.Flags().StringArrayVarP(&files, "file", "f", nil, usage)
	options.register(cmd, "nginx")
	return cmd
}

// report is the output of the check command.
type report struct {
	strings.Builder
	worst ingress.Impact
}

// printCheck translates the objects as the controller does, and prints what is different from ingress-nginx.
func printCheck(out io.Writer, in *checkInput, settings ingress.Settings) error {
	plan := derive.NewPlan()
	translator := ingress.Translator{Settings: settings}
	result := translator.Add(plan, &in.Cluster)
	plan.Fit()
	_, problems := routetable.Compile(plan.Table)
	unusedSettings, unusedPorts := unusedConfigMaps(in.ConfigMaps, &settings.Options)
	refused := plan.LeftOut
	general := slices.Concat(result.ConfigNotes(), unusedSettings)
	for _, p := range problems.Errors() {
		refused[p.Object] = p.Message
		general = append(general, ingress.Note{
			Subject: p.Object,
			Message: "the mesh would refuse it: " + p.Message,
			Impact:  ingress.Unserved,
		})
	}
	var r report
	r.line("Differences that every Ingress has, which the count below leaves out")
	for _, text := range commonDifferences() {
		r.line("  " + text)
	}
	forAll := r.section("All Ingresses", general)
	r.section("TCP services", slices.Concat(result.TCPNotes, unusedPorts))
	all := result.Notes(refused)
	same := 0
	for _, of := range all {
		impact := r.section(of.Ingress.Namespace+"/"+of.Ingress.Name, of.Notes)
		if max(forAll, impact) < ingress.Different {
			same++
		}
	}
	total := len(all) + r.skipped(result)
	r.unread(in)
	fmt.Fprintf(&r.Builder, "%d of %d Ingresses are served as by ingress-nginx", same, total)
	if forAll == ingress.NodeSetting {
		r.WriteString(", once the nodes have the settings named above")
	}
	if _, err := fmt.Fprintln(out, r.String()); err != nil {
		return err
	}
	switch {
	case len(all) == 0:
		return errNoIngress
	case r.worst >= ingress.Unserved:
		return errClosed
	}
	return nil
}

// section prints notes under a title, and returns their most serious impact.
func (r *report) section(title string, notes []ingress.Note) (worst ingress.Impact) {
	if len(notes) > 0 {
		r.line(title)
	}
	for _, n := range notes {
		text := "  " + n.String()
		if n.Impact <= ingress.Ignored {
			text += " (same responses)"
		}
		r.line(text)
		worst = max(worst, n.Impact)
	}
	r.worst = max(r.worst, worst)
	return worst
}

// line prints text on one line, without the control characters that an annotation may contain.
func (r *report) line(text string) {
	r.WriteString(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, text) + "\n")
}

// skipped prints the Ingresses that the controller would not serve. It returns how many of them have no class, since
// ingress-nginx may serve those today.
func (r *report) skipped(result *ingress.Result) (withoutClass int) {
	for _, ing := range result.Skipped {
		r.line(ing.Namespace + "/" + ing.Name)
		if class := ingress.ClassOf(ing); class != "" {
			r.line("  ingressClassName: not checked, because --ingress-class does not list " + class)
			continue
		}
		r.line(
			"  ingressClassName: not served, because it has no class: set --watch-ingress-without-class, or make the IngressClass the default",
		)
		withoutClass++
	}
	return withoutClass
}

// unread prints the objects in the files that the translation does not use.
func (r *report) unread(in *checkInput) {
	for _, name := range in.repeated {
		r.line(name + " occurs more than once, and only the last was checked")
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(in.otherKinds)) {
		kinds = append(kinds, strconv.Itoa(in.otherKinds[kind])+" "+kind)
	}
	if len(kinds) > 0 {
		r.line("Objects of other kinds were not checked: " + strings.Join(kinds, ", "))
	}
}

// unusedConfigMaps returns notes about ConfigMaps that seem to belong to ingress-nginx, and that the controller would not read.
// The notes about ports do not concern the Ingresses.
func unusedConfigMaps(all []corev1.ConfigMap, used *ingress.Options) (settings, ports []ingress.Note) {
	for i := range all {
		c := &all[i]
		name := c.Namespace + "/" + c.Name
		hasSettingsName := strings.HasSuffix(c.Name, "-controller") ||
			c.Name == "nginx-configuration" ||
			c.Name == "nginx-load-balancer-conf"
		isSettings := strings.Contains(c.Name, "nginx") && hasSettingsName
		isTCP := strings.HasSuffix(c.Name, "tcp-services") || strings.HasSuffix(c.Name, "nginx-tcp")
		isUDP := strings.HasSuffix(c.Name, "udp-services") || strings.HasSuffix(c.Name, "nginx-udp")
		switch {
		case len(c.Data) == 0:
		case isSettings && used.Config == "":
			keys := strings.Join(slices.Sorted(maps.Keys(c.Data)), ", ")
			settings = append(settings, ingress.Note{
				Subject: "ConfigMap " + name,
				Message: "its keys (" + keys + ") have no effect without --ingress-config " + name,
				Impact:  ingress.Different,
			})
		case isTCP && used.TCPServices == "":
			ports = append(ports, ingress.Note{
				Subject: "ConfigMap " + name,
				Message: "its ports are not served without --tcp-services-configmap " + name,
				Impact:  ingress.Unserved,
			})
		case isUDP:
			ports = append(ports, ingress.Note{
				Subject: "ConfigMap " + name,
				Message: "its ports are not served, because UDP is not supported",
				Impact:  ingress.Different,
			})
		}
	}
	return settings, ports
}
