// Package deliver posts events to a URL, and retries until the service accepts them. An event that
// cannot be delivered becomes a dead letter.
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
	Topic       string
	URL         string
	AtOnce      int              // the number of concurrent requests
	Attempts    int              // the number of attempts after which an event is put aside
	Timeout     time.Duration    // how long to wait for a response
	PassHeaders []string         // further headers of a message that the service gets
	Broker      broker.Publisher // receives the dead letters
	Log         *slog.Logger
}

// Held returns how many events a subscription should hand to the Deliverer at a time. It is more than AtOnce, so that
// events that wait for a retry don't hold up the others.
func (s *Settings) Held() int { return max(4*s.AtOnce, 256) }

// Deliverer is safe for concurrent use.
type Deliverer struct {
	Settings
	Stats      Stats
	client     *http.Client
	slots      chan struct{} // has an element for each request under way
	nextInLine chan struct{} // has an element while a new event asks for a slot
	breaker    *breaker
	retries    *retries
	warned     atomic.Bool // the log says that the service takes no events
}

// New returns a deliverer.
func New(s Settings) *Deliverer {
	shown, _ := url.Parse(s.URL) // the flag has checked it
	// The login and the query may be secret.
	shown.User = nil
	shown.RawQuery = ""
	s.Log = s.Log.With("url", shown.String())
	return &Deliverer{
		Settings:   s,
		slots:      make(chan struct{}, s.AtOnce),
		nextInLine: make(chan struct{}, 1),
		breaker:    newBreaker(),
		retries:    &retries{limit: s.Attempts, crowd: s.Held() / 2, recheck: make(chan struct{}, 1)},
		client: &http.Client{
			Transport: &http.Transport{
				MaxIdleConnsPerHost: s.AtOnce,
				IdleConnTimeout:     15 * time.Second,
				TLSHandshakeTimeout: 10 * time.Second,
			},
			// Following a redirect would turn the request into a GET.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// Close ends the connections.
func (d *Deliverer) Close() { d.client.CloseIdleConnections() }

// Deliver returns nil once the service has taken e, or e is among the dead letters. It ends early when ctx does, but not
// during a request: the service may have taken the event, and would get it again.
func (d *Deliverer) Deliver(ctx context.Context, e *event.Event) error {
	defer d.Stats.hold(e)()
	attempts := &answer.Attempts{Type: e.Attribute("type"), Keyed: e.Key != ""}
	defer d.retries.release(attempts)
	for {
		probe, err := d.acquire(ctx, attempts)
		if err != nil {
			return err
		}
		d.retries.start(attempts)
		response, reason := d.post(context.WithoutCancel(ctx), e, attempts.Counted+1)
		verdict, wait := answer.Judge(response, time.Now())
		dead := d.retries.end(attempts, verdict)
		if verdict == answer.Pause {
			d.breaker.trip(probe, wait, time.Now())
		} else if probe {
			d.breaker.reset()
		}
		<-d.slots
		d.record(verdict, attempts, reason)
		switch {
		case verdict == answer.Taken:
			return nil
		case dead:
			return d.bury(ctx, e, reason)
		}
		if err := d.retries.backoff(ctx, attempts); err != nil {
			return err
		}
	}
}

// acquire waits until an event may be posted, and takes a slot for it.
func (d *Deliverer) acquire(ctx context.Context, attempts *answer.Attempts) (probe bool, err error) {
	if attempts.Failures == 0 {
		err = d.takeFirstSlot(ctx)
	} else {
		err = take(ctx, d.slots)
	}
	if err != nil {
		return false, err
	}
	if probe, err = d.breaker.pass(ctx); err != nil {
		<-d.slots
	}
	return probe, err
}

// take waits for room in a semaphore.
func take(ctx context.Context, semaphore chan<- struct{}) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// takeFirstSlot takes a slot for an event's first attempt. Events wait in line, so only the newest are held back.
func (d *Deliverer) takeFirstSlot(ctx context.Context) error {
	d.retries.queue(1)
	if take(ctx, d.nextInLine) == nil {
		defer func() { <-d.nextInLine }()
		for ctx.Err() == nil && take(ctx, d.slots) == nil {
			// The check comes after the wait for a slot, during which other events may have failed.
			wait := d.retries.admit()
			if wait == 0 {
				return nil
			}
			<-d.slots // the failing events need it
			select {
			case <-ctx.Done():
			case <-d.retries.recheck:
			case <-time.After(wait):
			}
		}
	}
	d.retries.queue(-1)
	return ctx.Err()
}

// Paused reports whether the service is down or has asked for a pause.
func (d *Deliverer) Paused() bool { return d.breaker.isOpen() || d.retries.stalled() }

// record counts an attempt, and logs when the service stops or resumes taking events.
func (d *Deliverer) record(verdict answer.Verdict, attempts *answer.Attempts, reason string) {
	if verdict == answer.Taken {
		d.Stats.Delivered.Add(1)
		if d.warned.Load() && !d.Paused() && d.warned.Swap(false) {
			d.Log.Info("the service takes events again", "topic", d.Topic)
		}
		return
	}
	if verdict != answer.Pause {
		d.Stats.Failures.Add(1)
	}
	const many = 3 // failures of a single event that could not be blamed on it
	if (d.Paused() || attempts.Failures-attempts.Counted >= many) && !d.warned.Swap(true) {
		d.Log.Warn("the service takes no events now", "topic", d.Topic, "reason", reason)
	}
}

// post sends e once. reason says what is wrong with the response, if something is.
func (d *Deliverer) post(ctx context.Context, e *event.Event, attempt int) (r answer.Response, reason string) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		r.Reached = true
	}})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, d.URL, bytes.NewReader(e.Data))
	if err != nil {
		return r, err.Error()
	}
	e.WriteTo(req.Header, d.PassHeaders)
	if attempt > 1 {
		req.Header.Set("event-attempt", strconv.Itoa(attempt))
	}
	resp, err := d.client.Do(req)
	if err != nil {
		return r, errors.Unwrap(err).Error() // a *url.Error, which would repeat the query
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // a connection is reused only if the body was read
	r.Status = resp.StatusCode
	r.RetryAfter = resp.Header.Get("Retry-After")
	r.Gateway = resp.Header.Get("x-meshgw-error")
	return r, explain(resp.Status, r.Gateway, text)
}

// explain keeps of a response what helps to find the mistake.
func explain(status, gateway string, text []byte) string {
	const enough = 200
	reason := status
	if gateway != "" {
		reason += " (" + gateway + ")"
	}
	text = bytes.TrimSpace(text)
	if len(text) > 0 {
		reason += ": " + string(bytes.ToValidUTF8(text[:min(len(text), enough)], nil))
	}
	return reason
}

// bury returns when the dead letter is stored: only then may the event be acknowledged.
func (d *Deliverer) bury(ctx context.Context, e *event.Event, reason string) error {
	letter := *e
	letter.Reason = reason
	letter.Again = true
	for failures := 1; ; failures++ {
		err := d.Broker.Publish(ctx, broker.DeadTopic(d.Topic), &letter)
		if err == nil {
			d.Stats.Dead.Add(1)
			d.Log.Warn("an event became a dead letter", "topic", d.Topic, "id", e.Attribute("id"), "reason", reason)
			return nil
		}
		if errors.Is(err, broker.ErrTooLarge) && letter.Reason != "" {
			// Without the reason, the letter is no larger than the event. The log has the reason.
			letter.Reason = ""
			failures = 0
			continue
		}
		if errors.Is(err, broker.ErrTooLarge) && letter.Plain {
			// The original message had no attributes either.
			letter.Attributes = nil
			letter.Plain = false
			failures = 0
			continue
		}
		if failures == 1 {
			d.Log.Error(
				"store a dead letter; tried again until it works",
				"topic", broker.DeadTopic(d.Topic),
				"id", e.Attribute("id"),
				"bytes", len(e.Data),
				"error", err,
			)
		}
		if !loop.Pause(ctx, answer.Backoff(failures)) {
			return ctx.Err()
		}
	}
}
