//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

// load is clients that send requests to nodes through a load balancer.
type load struct {
	client  *http.Client
	method  string
	path    string
	rate    int
	nodes   []*machine
	clients *rig.Clients // nil unless the load is running

	checksReadiness bool // whether the load balancer avoids nodes that are not ready
	usesTLS         bool

	mu     sync.Mutex // guards counts
	counts counts
}

// counts has the results of the requests of some period.
type counts struct {
	sent, failed int
	rejected     int             // requests that got 429; they count as failed too
	dropped      int             // failed requests that got neither 429 nor the response of an endpoint
	took         []time.Duration // the durations of the requests that got 200
	answers      map[string]int  // by status, or what went wrong
	by           map[string]int  // 200s by endpoint
	outcomes     []outcome       // in the order in which the requests ended
}

// outcome is the result of one request.
type outcome struct {
	ended    time.Time
	took     time.Duration
	failed   bool
	endpoint string // empty if the request failed
}

// start begins to send requests.
func (l *load) start() {
	l.clients = &rig.Clients{
		HTTP:   l.client,
		Method: l.method,
		Path:   l.path,
		Rate:   l.rate,
		Each:   l.count,
	}
	var targets []rig.Target
	for _, m := range l.nodes {
		t := rig.Target{Name: m.name, URL: "http://" + m.http()}
		if l.usesTLS {
			t.URL = "https://" + m.IP
		}
		if l.checksReadiness && len(l.nodes) > 1 && !m.isBalancer {
			t.Ready = cmp.Or(m.balanced, "http://"+net.JoinHostPort(m.IP, adminPort)+"/readyz")
		}
		targets = append(targets, t)
	}
	l.clients.Start(targets...)
}

// stop ends the requests of a running load, and waits for the last responses.
func (l *load) stop() {
	if l.clients != nil {
		l.clients.Stop()
		l.clients = nil
	}
}

// count counts what became of one request.
func (l *load) count(a rig.Answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts.answers == nil {
		l.counts.answers = map[string]int{}
		l.counts.by = map[string]int{}
	}
	l.counts.sent++
	result := outcome{ended: a.At, took: a.Took, failed: true}
	switch resp := a.Response; {
	case a.Err != nil:
		l.counts.failed++
		l.counts.dropped++
		l.counts.answers[short(a.Err)]++
	case resp.StatusCode != http.StatusOK:
		if resp.StatusCode == http.StatusTooManyRequests {
			l.counts.rejected++
		} else if !isFromEndpoint(resp) {
			l.counts.dropped++
		}
		l.counts.failed++
		l.counts.answers[strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("X-Meshgw-Error")))]++
	default:
		l.counts.took = append(l.counts.took, a.Took)
		l.counts.answers["200"]++
		result.failed = false
		result.endpoint = resp.Header.Get("X-Endpoint")
		l.counts.by[result.endpoint]++
	}
	l.counts.outcomes = append(l.counts.outcomes, result)
}

// short returns the last part of an error's text.
func short(err error) string {
	text := err.Error()
	return text[strings.LastIndex(text, ": ")+1:]
}

// soFar returns the counts since the last call of sinceLast.
func (l *load) soFar() counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.counts
	c.took = slices.Sorted(slices.Values(c.took))
	c.answers = maps.Clone(c.answers)
	c.by = maps.Clone(c.by)
	return c
}

// sinceLast returns the counts since its last call, and resets them.
func (l *load) sinceLast() counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.counts
	l.counts = counts{}
	slices.Sort(c.took)
	return c
}

// quantile is how long a share of the requests took at most.
func (c counts) quantile(share float64) time.Duration { return quantile(c.took, share) }

func quantile(sorted []time.Duration, share float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(share*float64(len(sorted))))]
}

// failureQuantile is like quantile, but for the requests that failed.
func (c counts) failureQuantile(share float64) time.Duration {
	var took []time.Duration
	for _, o := range c.outcomes {
		if o.failed {
			took = append(took, o.took)
		}
	}
	slices.Sort(took)
	return quantile(took, share)
}

// worstMinute returns the highest percentage of failed requests in any full minute.
func (c counts) worstMinute() (float64, error) {
	worst := -1.0
	var end, failed int // the minute has the outcomes from start to end
	for start, first := range c.outcomes {
		for ; end < len(c.outcomes) && c.outcomes[end].ended.Sub(first.ended) < time.Minute; end++ {
			if c.outcomes[end].failed {
				failed++
			}
		}
		if end == len(c.outcomes) {
			break
		}
		worst = max(worst, 100*float64(failed)/float64(end-start))
		if first.failed {
			failed--
		}
	}
	if worst < 0 {
		return 0, errors.New("the load has been counted for less than a minute")
	}
	return worst, nil
}

// streak returns how many of the latest requests in a row an endpoint has served.
func (c counts) streak(endpoint string) (length int) {
	for _, o := range slices.Backward(c.outcomes) {
		if o.endpoint != endpoint {
			break
		}
		length++
	}
	return length
}

func (c counts) String() string {
	ms := func(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }
	text := fmt.Sprintf(
		"%d requests, %d failed, p50 %v, p99 %v, slowest %v",
		c.sent,
		c.failed,
		ms(c.quantile(0.5)),
		ms(c.quantile(0.99)),
		ms(c.quantile(1)),
	)
	if c.failed > 0 {
		text += fmt.Sprintf("; %v", c.answers)
	}
	return text
}

// figure returns the figure that a scenario calls by this name.
func (c counts) figure(name string) (float64, error) {
	switch name {
	case "sent":
		return float64(c.sent), nil
	case "failed":
		return float64(c.failed), nil
	case "failed%":
		if c.sent == 0 {
			return 0, errors.New("no request was sent")
		}
		return 100 * float64(c.failed) / float64(c.sent), nil
	case "worst-minute%":
		return c.worstMinute()
	case "failure-p90":
		return c.failureQuantile(0.9).Seconds(), nil
	case "failure-p99":
		return c.failureQuantile(0.99).Seconds(), nil
	case "dropped":
		return float64(c.dropped), nil
	case "rejected":
		return float64(c.rejected), nil
	case "p25":
		return c.quantile(0.25).Seconds(), nil
	case "p50":
		return c.quantile(0.5).Seconds(), nil
	case "p99":
		return c.quantile(0.99).Seconds(), nil
	case "slowest":
		return c.quantile(1).Seconds(), nil
	}
	if endpoint, ok := strings.CutPrefix(name, "by:"); ok {
		return float64(c.by[endpoint]), nil
	}
	if status, ok := strings.CutPrefix(name, "answer:"); ok {
		return float64(c.withStatus(status)), nil
	}
	if code, ok := strings.CutPrefix(name, "error:"); ok {
		return float64(c.withError(code)), nil
	}
	return 0, fmt.Errorf("no figure %q", name)
}

// withStatus returns the number of responses with a status, whether an endpoint or the gateway itself sent them.
func (c counts) withStatus(status string) (sum int) {
	for answer, count := range c.answers {
		if got, _, _ := strings.Cut(answer, " "); got == status {
			sum += count
		}
	}
	return sum
}

// withError returns the number of responses with one of the gateway's error codes.
func (c counts) withError(code string) (sum int) {
	for answer, count := range c.answers {
		if _, got, _ := strings.Cut(answer, " "); got == code {
			sum += count
		}
	}
	return sum
}
