package admin

import (
	"net/http"

	"github.com/klauspost/compress/gzhttp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/meshgw/meshgw/internal/sched"
)

// metricsHandler serves scrapes. With 200 routes the text takes 10 ms, so it is written in steps. Behind the compression
// of promhttp these would be too long.
func metricsHandler(metrics prometheus.Gatherer) http.Handler {
	plain := promhttp.HandlerFor(metrics, promhttp.HandlerOpts{EnableOpenMetrics: true, DisableCompression: true})
	return gzhttp.GzipHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		plain.ServeHTTP(yieldingWriter{w}, r)
	}))
}

// yieldingWriter lets requests go first before each write.
type yieldingWriter struct{ http.ResponseWriter }

func (w yieldingWriter) Write(p []byte) (int, error) {
	sched.Yield()
	return w.ResponseWriter.Write(p)
}
