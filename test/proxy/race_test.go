//go:build race

package proxy_test

const raceEnabled = true // its instrumentation allocates
