package status

import (
	"errors"
	"os"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/node/settings"
)

// newExporter returns the exporter of traces; nil if there is no collector.
func newExporter(cfg *settings.Config, build string, log zerolog.Logger) (*tracing.Exporter, error) {
	if without := tracing.Unsupported(os.Environ(), cfg.Tracing.OTLP); len(without) > 0 {
		log.Warn().Strs("variables", without).Msg("these OpenTelemetry variables have no effect here")
	}
	if cfg.Tracing.OTLP == "" {
		return nil, nil
	}
	e, err := tracing.New(tracing.Config{
		URL:     cfg.Tracing.OTLP,
		Version: build,
		Node:    cfg.Node.Name,
		Region:  cfg.Node.Region,
		Zone:    cfg.Node.Zone,
	}, log)
	if errors.Is(err, tracing.ErrDisabled) {
		log.Info().Err(err).Msg("tracing is off")
		return nil, nil
	}
	return e, err
}

func (n *Collector) collectSpans(set setter) {
	var s tracing.Stats
	if n.Spans != nil {
		s = n.Spans.Stats()
	}
	set("trace_exported_total", float64(s.Exported))
	set("trace_dropped_total", float64(s.Dropped), "queue_full")
	set("trace_dropped_total", float64(s.Failed), "not_taken")
}
