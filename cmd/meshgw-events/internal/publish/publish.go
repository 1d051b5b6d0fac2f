// Package publish accepts events over HTTP, and responds once the broker has stored them.
package publish

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Prefix is the path before the topic.
const Prefix = "/publish/"

// Handler answers POST /publish/TOPIC.
type Handler struct {
	Broker   broker.Publisher
	Watch    *broker.Watch
	Timeout  time.Duration   // how long to wait for the broker's acknowledgement
	MaxSize  int             // the limit for one body, in bytes
	MaxBytes int64           // the limit for all bodies that wait for the broker
	Topics   map[string]bool // the topics that clients may use; if empty, they may use any
	// PassHeaders are further request headers that are stored with an event.
	PassHeaders []string

	// How many events the broker has taken, and how many it couldn't.
	Published, Unpublished atomic.Uint64

	waiting atomic.Int64 // bytes
}

// Serve answers 202 if the broker has acknowledged every event of the request.
func (h *Handler) Serve(c *fasthttp.RequestCtx) {
	topic, err := h.topic(string(c.Path()))
	if err != nil {
		refuse(c, fasthttp.StatusNotFound, err)
		return
	}
	if !c.IsPost() {
		c.Response.Header.Set("Allow", "POST")
		refuse(c, fasthttp.StatusMethodNotAllowed, errors.New("events are sent by POST"))
		return
	}
	if !h.Watch.Up() {
		h.Unpublished.Add(1)
		refuse(c, fasthttp.StatusServiceUnavailable, broker.ErrAway)
		return
	}
	size := c.Request.Header.ContentLength()
	if size < 0 { // the body comes in chunks
		size = h.MaxSize
	}
	if size > h.MaxSize {
		refuse(c, fasthttp.StatusRequestEntityTooLarge, fmt.Errorf("the body is larger than %d bytes", h.MaxSize))
		return
	}
	cost := int64(size) + overhead
	defer h.waiting.Add(-cost)
	if h.waiting.Add(cost) > h.MaxBytes {
		h.Unpublished.Add(1)
		refuse(c, fasthttp.StatusServiceUnavailable, broker.ErrFull)
		return
	}
	body, err := h.read(c)
	if err != nil {
		refuse(c, fasthttp.StatusBadRequest, err)
		return
	}
	if len(body) > h.MaxSize {
		refuse(c, fasthttp.StatusRequestEntityTooLarge, fmt.Errorf("the body is larger than %d bytes", h.MaxSize))
		return
	}
	parser := event.Parser{NewID: rand.Text, PassHeaders: h.PassHeaders, MaxSize: h.MaxSize}
	events, err := parser.Parse(c.Request.Header.All(), body, topic)
	switch {
	case errors.Is(err, event.ErrTooLarge):
		refuse(c, fasthttp.StatusRequestEntityTooLarge, err)
		return
	case errors.Is(err, event.ErrType):
		refuse(c, fasthttp.StatusUnsupportedMediaType, err)
		return
	case err != nil:
		refuse(c, fasthttp.StatusBadRequest, err)
		return
	}
	if len(events) > 0 && len(c.Request.Header.ContentEncoding()) > 0 && events[0].Encoding == "" {
		// The parser has uncompressed a batch.
		defer h.waiting.Add(-int64(h.MaxSize))
		if h.waiting.Add(int64(h.MaxSize)) > h.MaxBytes {
			h.Unpublished.Add(1)
			refuse(c, fasthttp.StatusServiceUnavailable, broker.ErrFull)
			return
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), h.Timeout)
	defer cancel()
	if len(events) == 1 {
		if err := h.publish(ctx, topic, events[0]); err != nil {
			refuse(c, status(err), err)
			return
		}
	} else if errs := h.publishBatch(ctx, topic, events); failed(errs) {
		refuseBatch(c, events, errs)
		return
	}
	c.SetStatusCode(fasthttp.StatusAccepted)
}

// overhead is about what a waiting request takes besides its body, so that many small ones are bounded, too.
const overhead = 16 << 10

func (h *Handler) publish(ctx context.Context, topic string, e *event.Event) error {
	err := h.Broker.Publish(ctx, topic, e)
	if err == nil {
		h.Watch.Heard()
		h.Published.Add(1)
	} else if status(err) == fasthttp.StatusServiceUnavailable {
		h.Unpublished.Add(1)
	}
	return err
}

// topic returns the topic that a path names.
func (h *Handler) topic(path string) (string, error) {
	topic, ok := strings.CutPrefix(path, Prefix)
	if !ok {
		return "", fmt.Errorf("events are sent to %sTOPIC", Prefix)
	}
	if err := CheckTopic(topic); err != nil {
		return "", err
	}
	if strings.HasSuffix(topic, broker.DeadSuffix) {
		return "", fmt.Errorf("topic %s is for dead letters", topic)
	}
	if len(h.Topics) > 0 && !h.Topics[topic] {
		return "", fmt.Errorf("topic %s is not among those of --topics", topic)
	}
	return topic, nil
}

// CheckTopic accepts the names that all brokers know: up to 200 letters, digits, dots, underscores and hyphens.
func CheckTopic(topic string) error {
	odd := func(c rune) bool {
		isAlphanumeric := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9')
		return !isAlphanumeric && c != '.' && c != '_' && c != '-'
	}
	hasWrongLength := topic == "" || len(topic) > 200
	hasStrayDot := strings.Trim(topic, ".") != topic || strings.Contains(topic, "..")
	if hasWrongLength || hasStrayDot || strings.ContainsFunc(topic, odd) {
		return fmt.Errorf(
			"%q can't be a topic: it needs 1 to 200 letters, digits, underscores, hyphens, and dots between them",
			topic,
		)
	}
	return nil
}
