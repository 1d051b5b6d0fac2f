// Package tracing exports requests as OpenTelemetry spans over OTLP.
//
// Spans are built from the record of a finished request (span.go). There is one span for the request,
// and a child span for each attempt. The request path only copies the record into a queue, and the
// Exporter's goroutine does the rest (exporter.go). If the queue is full or the collector does not
// accept spans in time, the spans are dropped and counted.
//
// otlp.go encodes spans, client.go sends them, and failure.go interprets the collector's errors.
// environment.go reads OpenTelemetry's standard environment variables. We do not use the OpenTelemetry
// SDK, because it would account for a tenth of the program's size and of an idle node's memory.
package tracing
