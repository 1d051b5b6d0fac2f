package rabbit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

// Subscribe reads all queues of the topic over a connection of its own: a broker that is short of memory stops reading
// from those that publish, acknowledgements included.
func (r *Rabbit) Subscribe(ctx context.Context, s *broker.Subscription) {
	broker.Keep(ctx, r.dialer.settings.Log, s.Topic, func(ctx context.Context) error { return r.subscribe(ctx, s) })
}

func (r *Rabbit) subscribe(ctx context.Context, s *broker.Subscription) error {
	conn, err := r.dialer.dial()
	if err != nil {
		return err
	}
	defer hangUp(conn)
	closed := conn.NotifyClose(make(chan *amqp.Error, 1))
	c := &consumer{conn: conn, copy: r.id, subscription: s, jobs: inorder.New(s.AtOnce), ended: make(chan struct{}, broker.Partitions+1)}
	defer c.jobs.Wait() // before the connection goes, which their acknowledgements need
	defer c.queues.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // once the connection has gone, the broker gives its events to others
	if err := c.read(ctx, broker.Unkeyed, s.AtOnce); err != nil {
		return err
	}
	for n := range broker.Partitions {
		if err := c.read(ctx, broker.PartName(n), max(1, s.AtOnce/4)); err != nil {
			return err
		}
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-closed:
		if err != nil {
			return err
		}
	case <-c.ended:
	}
	return errors.New("the connection or a queue has gone")
}

// consumer reads the queues of a topic over one connection.
type consumer struct {
	conn         *amqp.Connection
	copy         string
	subscription *broker.Subscription
	jobs         *inorder.Queue
	queues       sync.WaitGroup
	ended        chan struct{}
}

// read begins to deliver the events of a queue until ctx ends. Up to held of them are not acknowledged yet.
func (c *consumer) read(ctx context.Context, part string, held int) error {
	q := queue{c.subscription.Topic, part}
	if err := declare(c.conn, q); err != nil {
		return fmt.Errorf("declare queue %s: %w", q, err)
	}
	ch, err := c.conn.Channel()
	if err != nil {
		return err
	}
	if err := ch.Qos(held, 0, false); err != nil {
		return err
	}
	var arguments amqp.Table
	if part != broker.Unkeyed {
		arguments = amqp.Table{"x-priority": c.priority(q)}
	}
	events, err := ch.ConsumeWithContext(context.Background(), q.String(), "", false, false, false, false, arguments)
	if err != nil {
		return err
	}
	c.queues.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case d, ok := <-events:
				if !ok {
					c.ended <- struct{}{}
					return
				}
				key, _ := d.Headers[event.KeyHeader].(string)
				c.jobs.Add(key, func() {
					if ctx.Err() == nil && c.subscription.Deliver(ctx, received(q, &d)) == nil {
						_ = d.Ack(false) // if it is lost, the event comes again
					}
				})
			}
		}
	})
	return nil
}

// priority decides which copy gets a queue that only one may read. It differs from queue to queue, so that copies share
// the work. RabbitMQ before 4.0 gives a queue to the first that asks.
func (c *consumer) priority(q queue) int32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(c.copy + q.String()))
	return int32(h.Sum32() % 1000)
}

// received reads what message has written.
func received(q queue, d *amqp.Delivery) *event.Event {
	e := &event.Event{ContentType: d.ContentType, Data: d.Body, Published: d.Timestamp}
	for name, value := range d.Headers {
		text, ok := value.(string)
		if !ok {
			text = fmt.Sprint(value) // others may write numbers
		}
		switch name {
		case event.KeyHeader:
			e.Key = text
		case event.TraceHeader:
			e.Trace = text
		case event.ReasonHeader:
			e.Reason = text
		default:
			name, ok := strings.CutPrefix(name, prefix)
			if !ok {
				name, ok = strings.CutPrefix(name, "cloudEvents_") // what JMS can write
			}
			if ok {
				e.Attributes = append(e.Attributes, event.Attribute{Name: strings.ToLower(name), Value: text})
			}
		}
	}
	id := d.MessageId
	if id == "" {
		id = rand.Text()
	}
	return e.Received(q.topic, id)
}
