// Package deliver posts events to a URL until the service there has taken them, and puts aside those that it never will.
package deliver

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Settings say what to deliver where.
type Settings struct {
	Topic    string
	URL      string
	Attempts int              // after which an event is put aside
	Timeout  time.Duration    // for a response
	Broker   broker.Publisher // for dead letters
	Log      *slog.Logger
}

// Deliverer is safe for concurrent use.
type Deliverer struct {
	Settings
	Stats  Stats
	client *http.Client
	door   *door
	taken  atomic.Uint64
}

// New returns a deliverer for up to atOnce events at a time.
func New(s Settings, atOnce int) *Deliverer {
	shown, _ := url.Parse(s.URL)         // the flag has checked it
	shown.User, shown.RawQuery = nil, "" // either may be secret
	s.Log = s.Log.With("url", shown.String())
	return &Deliverer{Settings: s, door: newDoor(), client: &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: atOnce, IdleConnTimeout: 15 * time.Second, TLSHandshakeTimeout: 10 * time.Second},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // it would become a GET
	}}
}

// Close ends the connections.
func (d *Deliverer) Close() { d.client.CloseIdleConnections() }

// Deliver returns nil once the service has taken e, or e is among the dead letters. It ends early when ctx does, but not
// during a request: the service may have taken the event, and would get it again.
func (d *Deliverer) Deliver(ctx context.Context, e *event.Event) error {
	defer d.Stats.hold(e)()
	failures := 0
	for {
		if err := d.door.pass(ctx); err != nil {
			return err
		}
		taken := d.taken.Load()
		response, reason := d.post(context.WithoutCancel(ctx), e, failures+1)
		verdict, wait := answer.Judge(response, time.Now())
		if verdict == answer.Taken {
			d.taken.Add(1)
			d.Stats.Delivered.Add(1)
			d.open()
			return nil
		}
		if verdict == answer.Pause || verdict == answer.Away {
			d.pause(wait, reason)
			if verdict == answer.Pause || d.taken.Load() == taken {
				continue
			}
		} else {
			d.open()
		}
		d.Stats.Failures.Add(1)
		if failures++; verdict == answer.Refused || failures >= d.Attempts {
			return d.bury(ctx, e, reason)
		}
		if !loop.Pause(ctx, answer.Backoff(failures)) {
			return ctx.Err()
		}
	}
}

// Paused returns 1 while the service is away or has asked for a pause, else 0.
func (d *Deliverer) Paused() float64 {
	if d.door.shut() {
		return 1
	}
	return 0
}

func (d *Deliverer) open() {
	if d.door.shut() {
		d.door.open()
		d.Log.Info("the service takes events again", "topic", d.Topic)
	}
}

func (d *Deliverer) pause(wait time.Duration, reason string) {
	if d.door.close(wait, time.Now()) {
		d.Log.Warn("the service takes no events now", "topic", d.Topic, "reason", reason)
	}
}

// post sends e once. reason says what is wrong with the response, if something is.
func (d *Deliverer) post(ctx context.Context, e *event.Event, attempt int) (r answer.Response, reason string) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { r.Reached = true }})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, d.URL, bytes.NewReader(e.Data))
	if err != nil {
		return r, err.Error()
	}
	e.WriteTo(req.Header)
	if attempt > 1 {
		req.Header.Set("event-attempt", strconv.Itoa(attempt))
	}
	resp, err := d.client.Do(req)
	if err != nil {
		return r, errors.Unwrap(err).Error() // a *url.Error, which would repeat the query
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // so that the connection can be used again
	r.Status, r.RetryAfter, r.Gateway = resp.StatusCode, resp.Header.Get("Retry-After"), resp.Header.Get("x-meshgw-error")
	return r, explain(resp.Status, r.Gateway, text)
}

// explain keeps of a response what helps to find the mistake.
func explain(status, gateway string, text []byte) string {
	const enough = 200
	reason := status
	if gateway != "" {
		reason += " (" + gateway + ")"
	}
	if text = bytes.TrimSpace(text); len(text) > 0 {
		reason += ": " + string(bytes.ToValidUTF8(text[:min(len(text), enough)], nil))
	}
	return reason
}

// bury returns when the dead letter is stored: only then may the event be acknowledged.
func (d *Deliverer) bury(ctx context.Context, e *event.Event, reason string) error {
	letter := *e
	letter.Reason, letter.Again = reason, true
	for failures := 1; ; failures++ {
		err := d.Broker.Publish(ctx, broker.DeadTopic(d.Topic), &letter)
		if err == nil {
			d.Stats.Dead.Add(1)
			d.Log.Warn("an event became a dead letter", "topic", d.Topic, "id", e.Attribute("id"), "reason", reason)
			return nil
		}
		if errors.Is(err, broker.ErrTooLarge) && letter.Reason != "" {
			letter.Reason, failures = "", 0 // without it, the letter is no larger than the event; the log has it
			continue
		}
		if failures == 1 {
			d.Log.Error("store a dead letter; tried again until it works", "topic", broker.DeadTopic(d.Topic), "error", err)
		}
		if !loop.Pause(ctx, answer.Backoff(failures)) {
			return ctx.Err()
		}
	}
}
