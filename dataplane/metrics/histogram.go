package metrics

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// buckets are the upper bounds of duration buckets, in ns: 1e6 is 1 ms.
var buckets = [...]time.Duration{1e6, 2.5e6, 5e6, 10e6, 25e6, 50e6, 100e6, 250e6, 500e6, 1e9, 2.5e9, 5e9, 10e9, 30e9}

// Histogram counts durations. Two are observed for every request, which takes a third of the work that a
// prometheus.Histogram needs. It is safe for concurrent use.
type Histogram struct {
	counts    [len(buckets) + 1]atomic.Uint64
	sum       atomic.Int64 // in µs; in ns it would overflow within days while many WebSockets are open
	created   time.Time
	exemplars [len(buckets) + 1]atomic.Pointer[prometheus.Exemplar]
}

// Observe counts a duration, and returns its bucket.
func (h *Histogram) Observe(took time.Duration) (bucket int) {
	for bucket < len(buckets) && took > buckets[bucket] {
		bucket++
	}
	h.counts[bucket].Add(1)
	h.sum.Add((took + time.Microsecond/2).Microseconds())
	return bucket
}

// metric returns the histogram as Prometheus reads it.
func (h *Histogram) metric(desc *prometheus.Desc, label string) prometheus.Metric {
	below := map[float64]uint64{}
	total := uint64(0)
	var exemplars []prometheus.Exemplar
	for i := range h.counts {
		total += h.counts[i].Load()
		if i < len(buckets) {
			below[buckets[i].Seconds()] = total
		}
		if e := h.exemplars[i].Load(); e != nil {
			exemplars = append(exemplars, *e)
		}
	}
	seconds := float64(h.sum.Load()) / 1e6
	m := prometheus.MustNewConstHistogramWithCreatedTimestamp(desc, total, seconds, below, h.created, label)
	if with, err := prometheus.NewMetricWithExemplars(m, exemplars...); err == nil {
		return with
	}
	return m // there are no exemplars
}

// histograms are those of one metric, by the value of its label. It is a prometheus.Collector.
type histograms struct {
	desc *prometheus.Desc
	all  sync.Map // the values are *Histogram
}

func newHistograms(name, help, label string) *histograms {
	return &histograms{desc: prometheus.NewDesc(name, help, []string{label}, nil)}
}

// of returns the histogram for a value of the label.
func (h *histograms) of(value string) *Histogram {
	found, ok := h.all.Load(value)
	if !ok {
		found, _ = h.all.LoadOrStore(value, &Histogram{created: time.Now()})
	}
	return found.(*Histogram)
}

// Describe implements prometheus.Collector.
func (h *histograms) Describe(to chan<- *prometheus.Desc) { to <- h.desc }

// Collect implements prometheus.Collector.
func (h *histograms) Collect(to chan<- prometheus.Metric) {
	for value, one := range h.all.Range {
		to <- one.(*Histogram).metric(h.desc, value.(string))
	}
}
