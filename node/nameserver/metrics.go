package nameserver

import (
	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
)

// Metrics counts the queries.
type Metrics struct {
	udp, tcp counters
}

// counters are the series of one protocol. They are looked up in advance, so that a query only increments one.
type counters struct {
	byRcode          map[int]prometheus.Counter
	limited, ignored prometheus.Counter
}

// NewMetrics registers the metrics of a name server.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	queries := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meshgw_dns_queries_total",
		Help: "DNS queries that this node has received as a name server, by protocol (udp or tcp). The result is the response code " +
			"(noerror, nxdomain, refused, servfail, formerr, notimp or badvers), limited (above the rate limit) or ignored (not a query).",
	}, []string{"protocol", "result"})
	registry.MustRegister(queries)
	return &Metrics{udp: newCounters(queries, "udp"), tcp: newCounters(queries, "tcp")}
}

func newCounters(queries *prometheus.CounterVec, protocol string) counters {
	of := func(result string) prometheus.Counter { return queries.WithLabelValues(protocol, result) }
	return counters{
		byRcode: map[int]prometheus.Counter{
			dns.RcodeSuccess:        of("noerror"),
			dns.RcodeNameError:      of("nxdomain"),
			dns.RcodeRefused:        of("refused"),
			dns.RcodeServerFailure:  of("servfail"),
			dns.RcodeFormatError:    of("formerr"),
			dns.RcodeNotImplemented: of("notimp"),
			dns.RcodeBadVers:        of("badvers"),
		},
		limited: of("limited"),
		ignored: of("ignored"),
	}
}
