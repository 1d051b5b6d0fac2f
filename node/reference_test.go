package node

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/nameserver"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/node/status"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

var update = flag.Bool("update", false, "rewrite the parts of the docs that are made from the code")

func TestTheReferenceHasEveryMetric(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(new(status.Collector))
	var all features
	all.create(&Node{self: new(localNode)})
	for _, f := range all.all {
		registry.MustRegister(f.Metrics...)
	}
	dataplane.New(dataplane.Config{}, zerolog.Nop(), registry)
	drift.NewConvergence(registry)
	nameserver.NewMetrics(registry)
	described := make(chan *prometheus.Desc)
	go func() {
		defer close(described)
		registry.Describe(described)
	}()
	form := regexp.MustCompile(`^Desc\{fqName: "(.*?)", help: ("(?:[^"\\]|\\.)*"), .*variableLabels: \{(.*)\}\}$`)
	var rows []string
	for d := range described {
		found := form.FindStringSubmatch(d.String())
		if found == nil {
			t.Fatalf("cannot read %s", d)
		}
		help, err := strconv.Unquote(found[2])
		if err != nil {
			t.Fatal(err)
		}
		labels := strings.ReplaceAll(found[3], ",", "`, `")
		if labels != "" {
			labels = "`" + labels + "`"
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", found[1], labels, help))
	}
	slices.Sort(rows)
	if err := docpage.Check(repo.Path(t, "docs/reference/metrics.md"), "metrics", "| Metric | Labels | Description |\n| --- | --- | --- |\n"+strings.Join(rows, ""), *update); err != nil {
		t.Error(err)
	}
}
