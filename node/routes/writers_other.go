//go:build !linux

package routes

// writers finds no writer on this system, which does not report when a file is closed.
type writers struct{}

func watchWriters() (*writers, error) { return new(writers), nil }

func (*writers) unfinished([]string) string { return "" }

func (*writers) readEvents() {}

func (*writers) forget() {}

func (*writers) close() {}
