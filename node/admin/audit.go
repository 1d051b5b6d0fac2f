package admin

import (
	"net/http"
	"time"

	"github.com/rs/zerolog"
)

const renewSetsPath = "/v1/endpoint-sets/renew"

// limitRejectionLog limits the log lines about rejected requests, because any client can cause
// them.
func limitRejectionLog(log zerolog.Logger) zerolog.Logger {
	return log.Sample(&zerolog.BurstSampler{Burst: 10, Period: time.Second})
}

// audit logs every request for a change: caller, method, path and status.
func audit(log zerolog.Logger, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isRead(r) {
			next.ServeHTTP(w, r)
			return
		}
		seen := &statusWriter{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(seen, r)
		if r.URL.Path == renewSetsPath && seen.status == http.StatusOK {
			return // a renewal changes nothing, and can come every second
		}
		log.Info().
			Str("by", caller(r)).
			Str("method", r.Method).
			Str("path", r.URL.Path).
			Int("status", seen.status).
			Msg("audit")
	})
}

// statusWriter records the status of the response.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap implements the interface that http.ResponseController uses.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
