package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// channels is how many events are under way at once. Others wait.
const channels = 256

// publisher sends events over a connection that others look after.
type publisher struct {
	slots chan struct{} // one for each event under way
	idle  chan *channel
	known sync.Map // queues that exist

	closing sync.WaitGroup // channels; it ends with the connection at the latest

	mu   sync.Mutex
	conn *amqp.Connection // nil while there is none
	why  error            // there is none, or it takes nothing
}

// channel has one event under way at a time: a return that is there when its confirmation comes is that event's.
type channel struct {
	*amqp.Channel
	returns <-chan amqp.Return
}

func newPublisher() *publisher {
	return &publisher{slots: make(chan struct{}, channels), idle: make(chan *channel, channels)}
}

func (p *publisher) use(conn *amqp.Connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn, p.why = conn, nil
}

func (p *publisher) lost(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn, p.why = nil, why
}

// block notes that the broker is short of memory or disk. It then reads nothing, and says nothing to who sends.
func (p *publisher) block(b amqp.Blocking) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.why = nil
	if b.Active {
		p.why = fmt.Errorf("RabbitMQ takes no events now: %s", b.Reason)
	}
}

func (p *publisher) connection() (*amqp.Connection, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conn, p.why
}

func (p *publisher) publish(ctx context.Context, q queue, m amqp.Publishing) error {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return broker.ErrFull
	}
	defer func() { <-p.slots }()
	ch, err := p.take(q)
	if err != nil {
		return fmt.Errorf("%w: %w", broker.ErrAway, err)
	}
	if err := ch.send(ctx, q.String(), m); err != nil {
		if errors.Is(err, errNoQueue) {
			p.known.Delete(q) // the next event declares it again
		}
		p.closing.Go(func() { _ = ch.Close() }) // a late confirmation would be taken for the next event's
		return fmt.Errorf("%w: %w", broker.ErrAway, err)
	}
	p.idle <- ch // there is room for all
	return nil
}

// take returns a channel for an event to q, and declares q if need be.
func (p *publisher) take(q queue) (*channel, error) {
	conn, err := p.connection()
	if err != nil {
		return nil, err
	}
	if _, ok := p.known.Load(q); !ok {
		if err := declare(conn, q); err != nil {
			return nil, fmt.Errorf("declare queue %s: %w", q, err)
		}
		p.known.Store(q, true)
	}
	for {
		select {
		case ch := <-p.idle:
			if !ch.IsClosed() {
				return ch, nil
			}
		default:
			return open(conn)
		}
	}
}

func open(conn *amqp.Connection) (*channel, error) {
	ch, err := conn.Channel()
	if err != nil {
		return nil, err
	}
	return &channel{ch, ch.NotifyReturn(make(chan amqp.Return, 1))}, ch.Confirm(false)
}

var errNoQueue = errors.New("the queue is gone")

// send returns when the broker has confirmed m.
func (c *channel) send(ctx context.Context, queue string, m amqp.Publishing) error {
	// mandatory: an event without a queue would be dropped, and confirmed.
	confirmation, err := c.PublishWithDeferredConfirmWithContext(ctx, "", queue, true, false, m)
	if err != nil {
		return err
	}
	switch ok, err := confirmation.WaitContext(ctx); {
	case err != nil:
		return err
	case !ok:
		return errors.New("RabbitMQ has refused it")
	}
	select {
	case <-c.returns:
		return errNoQueue
	default:
		return nil
	}
}

// message writes an event as the CloudEvents binding for AMQP wants it.
func message(e *event.Event) amqp.Publishing {
	headers := make(amqp.Table, len(e.Attributes)+2)
	if !e.Structured() {
		for _, a := range e.Attributes {
			headers[prefix+a.Name] = a.Value
		}
	}
	if e.Key != "" {
		headers[event.KeyHeader] = e.Key
	}
	if e.Trace != "" {
		headers[event.TraceHeader] = e.Trace
	}
	if e.Reason != "" {
		headers[event.ReasonHeader] = e.Reason
	}
	// Transient is the default, and confirmed all the same.
	return amqp.Publishing{DeliveryMode: amqp.Persistent, Timestamp: time.Now(), ContentType: e.ContentType, Headers: headers, Body: e.Data}
}

const prefix = "cloudEvents:"
