package dataplane

import "github.com/prometheus/client_golang/prometheus"

// failureCollector exports the failed requests, so that alerts and dashboards count them as the status page does.
type failureCollector struct {
	server *Server
	desc   *prometheus.Desc
}

func newFailureCollector(s *Server) *failureCollector {
	const help = "Client requests that got a server error, including those of gRPC, or an incomplete response, " +
		"or whose client gave up waiting. Maintenance mode and a route's own respond action do not count."
	desc := prometheus.NewDesc("meshgw_failed_requests_total", help, []string{"route"}, nil)
	return &failureCollector{server: s, desc: desc}
}

// Describe implements prometheus.Collector.
func (c *failureCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c *failureCollector) Collect(ch chan<- prometheus.Metric) {
	table := c.server.table.Load()
	failures := c.server.cfg.Traffic.Failures()
	// The series without a route always exists. The alerts recognize a node that has this metric by it.
	ch <- prometheus.MustNewConstMetric(c.desc, prometheus.CounterValue, float64(failures[""]), "")
	for route, n := range failures {
		if route != "" && table.CompiledRoute(route) != nil {
			ch <- prometheus.MustNewConstMetric(c.desc, prometheus.CounterValue, float64(n), route)
		}
	}
}
