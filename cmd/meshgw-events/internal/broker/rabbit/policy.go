package rabbit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// Policies override the arguments of a queue, and AMQP has no way to read them. This file finds them by their effect on a
// test message in a temporary queue. That queue's name begins like the name of a real queue, so that the same policies
// match it.

const (
	// mostReturns is the highest delivery limit that is detected.
	mostReturns = 100
	// probeWait is how long a returned message may take to come back before the queue is asked whether it is gone.
	probeWait = 500 * time.Millisecond
)

// probeName returns the name of this replica's test queue for a setting. The name does not change between tests, because
// RabbitMQ never frees the memory for the name of a quorum queue.
func (g *guard) probeName(setting string) string {
	return g.topic + ".probe-" + g.rabbit.id[:8] + "-" + setting
}

// checkDeliveryLimit returns an ErrUnsafe if a policy would delete the events of topic when they are returned too often.
// Each restart of a replica returns the events that it holds. It also warns of queues that other policies could harm.
func (r *Rabbit) checkDeliveryLimit(ctx context.Context, conn *amqp.Connection, topic string) error {
	object := "the queues " + topic + ".*"
	limit, err := r.deliveryLimit(ctx, conn, topic)
	switch {
	case hasCode(err, amqp.AccessRefused), hasCode(err, amqp.PreconditionFailed): // permissions, or a limit on queues
		r.settings.WarnOnce("policies are not checked", object, err.Error())
		return nil
	case err != nil:
		return fmt.Errorf("check the policies of %s: %w", object, err)
	}
	name, err := unprotected(conn, topic)
	switch {
	case err != nil:
		return err
	case name != "" && limit >= 0:
		setting := fmt.Sprintf(
			"a policy with delivery-limit=%d deletes events that were held during more restarts than that",
			limit,
		)
		return r.settings.Weigh("queue "+name, []broker.Risk{{Setting: setting, Severe: true}})
	case name != "": // other policies can't be detected
		r.settings.WarnOnce(
			"a queue is not protected against policies",
			"queue "+name,
			"a max-length or message-ttl policy would delete its events; to avoid that, delete "+object+" while they are empty, and they are created again",
		)
	case limit >= 0:
		const format = "with delivery-limit=%d, an event with a key becomes a dead letter if it is held during more restarts than that"
		r.settings.WarnOnce("a policy sets a delivery limit", object, fmt.Sprintf(format, limit))
	}
	return nil
}

// unprotected returns the first queue of topic that lacks the arguments with which this version creates it, or "".
func unprotected(conn *amqp.Connection, topic string) (string, error) {
	for _, q := range queues(topic) {
		err := create(conn, q.String(), q.arguments(conn, true))
		if hasCode(err, amqp.PreconditionFailed) || hasCode(err, amqp.AccessRefused) {
			return q.String(), nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}

// openProbe creates a temporary quorum queue with further arguments, and opens a channel. remove ends both.
func openProbe(conn *amqp.Connection, name string, further amqp.Table) (ch *channel, remove func(), err error) {
	arguments := quorum(conn)
	maps.Copy(arguments, further)
	arguments["x-expires"] = time.Minute.Milliseconds() // in case this process dies
	// A policy's dead-letter exchange must not get the test message. No queue has this name.
	arguments["x-dead-letter-exchange"] = ""
	arguments["x-dead-letter-routing-key"] = name + "-none"
	arguments["x-dead-letter-strategy"] = "at-most-once"
	if err := create(conn, name, arguments); err != nil {
		return nil, nil, err
	}
	if ch, err = open(conn); err != nil {
		return nil, nil, err
	}
	return ch, func() {
		_, _ = ch.QueueDelete(name, false, false, false) // otherwise it expires
		_ = ch.Close()
	}, nil
}

// checkOverflow returns an ErrUnsafe if a policy makes the full queues of the topic drop their oldest messages. The
// length limit can't be read, so the risk always counts as severe.
func (g *guard) checkOverflow(ctx context.Context, conn *amqp.Connection) error {
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	if drops, err := dropsHead(ctx, conn, g.probeName("overflow")); err != nil || !drops {
		return err
	}
	const setting = "a policy with overflow=drop-head deletes the oldest events of a full queue (overflow=reject-publish is safe)"
	return g.rabbit.settings.Weigh(g.object(), []broker.Risk{{Setting: setting, Severe: true}})
}

// dropsHead reports whether a second message displaces the first from a queue that has room for one message.
func dropsHead(ctx context.Context, conn *amqp.Connection, name string) (bool, error) {
	ch, remove, err := openProbe(conn, name, amqp.Table{"x-max-length": int64(1)})
	if err != nil {
		return false, err
	}
	defer remove()
	first := "first"
	second := rand.Text() // the queue may be left over from an interrupted test
	for _, kind := range []string{first, second} {
		if err := ch.send(ctx, destination{key: name}, amqp.Publishing{Type: kind}); errors.Is(err, errRefused) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	head, _, err := ch.Get(name, true)
	return head.Type == second, err
}

// deliveryLimit returns how often a message may be returned to a queue of topic, or -1 if it finds no limit.
func (r *Rabbit) deliveryLimit(ctx context.Context, conn *amqp.Connection, topic string) (int, error) {
	name := topic + ".probe-" + rand.Text()[:8] // a new name each time; see redeclareAfter
	ch, remove, err := openProbe(conn, name, nil)
	if err != nil {
		return 0, err
	}
	defer remove()
	messages, err := ch.Consume(name, "", false, false, false, false, nil)
	if err != nil {
		return 0, err
	}
	if err := ch.send(ctx, destination{key: name}, amqp.Publishing{}); err != nil {
		return 0, err
	}
	for returns := 0; returns <= mostReturns; returns++ {
		d, gone, err := next(ctx, ch, name, messages)
		if err != nil || gone {
			return max(returns-1, 0), err
		}
		if err := d.Reject(true); err != nil {
			return 0, err
		}
	}
	return -1, nil
}

// next waits for the test message to be delivered, or to be gone. A slow broker is not mistaken for a deleted message,
// because a marker that is published later and arrives first proves the deletion.
func next(
	ctx context.Context,
	ch *channel,
	name string,
	messages <-chan amqp.Delivery,
) (d amqp.Delivery, gone bool, err error) {
	const marker = "marker"
	for marked := false; ; {
		select {
		case <-ctx.Done():
			return d, false, ctx.Err()
		case <-time.After(probeWait):
			if marked {
				continue
			}
			if err := ch.send(ctx, destination{key: name}, amqp.Publishing{Type: marker}); err != nil {
				return d, false, err
			}
			marked = true
		case d, ok := <-messages:
			switch {
			case !ok:
				return d, false, errors.New("the test queue has gone")
			case d.Type != marker:
				if marked { // the test message was only late, and the marker follows
					if m, ok := <-messages; ok {
						_ = m.Ack(false)
					}
				}
				return d, false, nil
			}
			return d, true, nil
		}
	}
}
