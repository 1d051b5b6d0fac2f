//go:build linux

package main

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A sender is a client of a rate limit. It sends its requests on time, whatever became of the earlier requests, and to
// each address in turn.
type sender struct {
	Key        string
	Start, Gap time.Duration
	Count      int
}

// received is what a sender got for the requests that were due after the warm-up.
type received struct {
	Statuses map[int]int // status 0 counts the requests without a response
	Slowest  float64     // ms
}

// keyed plays the senders of a plan, and prints what each of them received.
func keyed(p plan) error {
	client := &http.Client{Timeout: defaultPatience, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	began := time.Now()
	got := make([]received, len(p.Senders))
	var mu sync.Mutex // guards got
	var running sync.WaitGroup
	for k, s := range p.Senders {
		got[k].Statuses = map[int]int{}
		running.Go(func() {
			for i := range s.Count {
				due := s.Start + time.Duration(i)*s.Gap
				time.Sleep(due - time.Since(began))
				running.Go(func() {
					status := statusOf(client, "http://"+p.addressOf(i, due)+p.Path, s.Key)
					if due < p.Warm {
						return
					}
					mu.Lock()
					defer mu.Unlock()
					got[k].Statuses[status]++
					got[k].Slowest = max(got[k].Slowest, ms(time.Since(began)-due))
				})
			}
		})
	}
	running.Wait()
	return tell(got)
}

// addressOf returns the address for the request number i of a sender.
func (p plan) addressOf(i int, due time.Duration) string {
	// Clients avoid the node this long before it fails, so that no request is in flight there.
	const notice = 500 * time.Millisecond
	addrs := p.Addrs
	if p.AvoidsLast && due > p.Warm-notice {
		addrs = addrs[:len(addrs)-1]
	}
	return addrs[i%len(addrs)]
}

// statusOf sends a request with a key, and returns the status of the response, or 0 if there is none.
func statusOf(client *http.Client, url, key string) int {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return 0
	}
	req.Header.Set("X-Key", key)
	resp, err := client.Do(req)
	if err != nil {
		return 0
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return 0
	}
	return resp.StatusCode
}
