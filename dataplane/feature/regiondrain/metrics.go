package regiondrain

import "github.com/prometheus/client_golang/prometheus"

// drainCollector exports a series for each drain, so that alerts can tell planned work from a failover.
type drainCollector struct {
	store *store
	desc  *prometheus.Desc
}

func newDrainCollector(s *store) *drainCollector {
	const help = "1 for each drain of a region. The upstream is empty if the drain applies to all upstreams."
	desc := prometheus.NewDesc("meshgw_region_drained", help, []string{"region", "upstream"}, nil)
	return &drainCollector{store: s, desc: desc}
}

// Describe implements prometheus.Collector.
func (c *drainCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c *drainCollector) Collect(ch chan<- prometheus.Metric) {
	for _, d := range c.store.list() {
		// The names come from other nodes too, so a label that is not valid UTF-8 must not cause a panic.
		if m, err := prometheus.NewConstMetric(c.desc, prometheus.GaugeValue, 1, d.Region, d.Upstream); err == nil {
			ch <- m
		}
	}
}
