package publish

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// problem is the body of every response that is not 202.
type problem struct {
	Error string `json:"error"`
	// Of a batch: its events, counted from 0.
	Taken   []int     `json:"taken,omitzero"`
	Refused []refused `json:"refused,omitempty"`
}

type refused struct {
	Event int    `json:"event"`
	ID    string `json:"id"`
	Error string `json:"error"`
}

// status returns the status for an error of a broker.
func status(err error) int {
	switch {
	case errors.Is(err, broker.ErrTooLarge):
		return fasthttp.StatusRequestEntityTooLarge
	case errors.Is(err, broker.ErrNoTopic):
		return fasthttp.StatusNotFound
	case errors.Is(err, broker.ErrRejected):
		return fasthttp.StatusUnprocessableEntity
	case errors.Is(err, broker.ErrDenied):
		return fasthttp.StatusForbidden
	case errors.Is(err, broker.ErrUnfit):
		return fasthttp.StatusConflict
	}
	return fasthttp.StatusServiceUnavailable
}

func refuse(c *fasthttp.RequestCtx, status int, err error) {
	respond(c, status, problem{Error: err.Error()})
}

// refuseBatch says which events were taken. The status is never 2xx, since many clients look no further: 503 if it helps
// to send the refused ones again, else that of the first one.
func refuseBatch(c *fasthttp.RequestCtx, events []*event.Event, errs []error) {
	p := problem{Taken: []int{}}
	code := 0
	for i, err := range errs {
		if err == nil {
			p.Taken = append(p.Taken, i)
			continue
		}
		p.Refused = append(p.Refused, refused{i, events[i].Attribute("id"), err.Error()})
		if s := status(err); code == 0 || (s == fasthttp.StatusServiceUnavailable && !errors.Is(err, errSkipped)) {
			code = s
		}
	}
	p.Error = fmt.Sprintf("%d of %d events were not taken", len(p.Refused), len(events))
	respond(c, code, p)
}

func respond(c *fasthttp.RequestCtx, status int, p problem) {
	c.SetStatusCode(status)
	c.SetContentType("application/json")
	if status == fasthttp.StatusServiceUnavailable {
		c.Response.Header.Set("Retry-After", strconv.Itoa(1+rand.IntN(3))) // clients should not all retry at once
	}
	body, _ := json.Marshal(p) // strings and numbers
	c.SetBody(append(body, '\n'))
}
