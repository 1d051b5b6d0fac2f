package main

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// waitingNote tells the user of a terminal that a node takes more than a second to respond.
type waitingNote struct {
	next http.RoundTripper
	out  io.Writer
}

// RoundTrip implements http.RoundTripper.
func (n waitingNote) RoundTrip(r *http.Request) (*http.Response, error) {
	var mu sync.Mutex
	ended := false
	shown := false
	timer := time.AfterFunc(time.Second, func() {
		mu.Lock()
		defer mu.Unlock()
		if !ended {
			_, _ = fmt.Fprintf(n.out, "waiting for %s ...", r.URL.Host)
			shown = true
		}
	})
	defer timer.Stop()
	resp, err := n.next.RoundTrip(r)
	mu.Lock()
	defer mu.Unlock()
	ended = true
	if shown {
		_, _ = io.WriteString(n.out, "\r\x1b[K") // deletes the line
	}
	return resp, err
}
