package rabbit

import (
	"cmp"
	"context"
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// The policy settings message-ttl and expires show only once their time has passed. This file watches a test message and
// an unused test queue for as long as a subscription runs. The test queues end with the connection.

const (
	// expiryEvery is how often the test message and the unused test queue are looked for.
	expiryEvery = time.Second
	// headStart is how long after the creation of the unused test queue the lease of the dead-letter queue is renewed.
	// The test queue therefore expires first, which leaves time to renew the lease again.
	headStart = 5 * time.Second
)

// lifetime measures how long a policy lets a test message or a test queue live.
type lifetime struct {
	setting string
	born    time.Time     // zero while there is nothing to watch
	limit   time.Duration // zero unless a policy was found
	unsafe  error         // set if the limit is a severe risk
}

// observe notes whether the test message or test queue has gone, and weighs the risk for q.
func (l *lifetime) observe(s *broker.Settings, q queue, gone bool) {
	if l.born.IsZero() {
		return
	}
	switch age := time.Since(l.born); {
	case gone && (l.limit == 0 || age < l.limit/2): // the first result is too high if the policy was added later
		l.limit = age.Round(time.Second)
		l.unsafe = s.Weigh("queue "+q.String(), []broker.Risk{broker.AgeRisk(l.setting, l.limit)})
	case !gone && age > 2*l.limit: // the policy was changed
		l.limit, l.unsafe = 0, nil
	}
	if gone {
		l.born = time.Time{}
	}
}

// watchExpiry looks for policies that expire the dead letters of topic, or their whole queue. While it finds a short
// limit, events for the topic are refused.
func (r *Rabbit) watchExpiry(ctx context.Context, conn *amqp.Connection, topic string) {
	defer r.unsafe.Delete(topic)
	ch, err := conn.Channel()
	if err != nil {
		return // the subscription notices that the connection has gone
	}
	dead := deadQueue(topic)
	holding, unused := probeName(dead.topic), probeName(dead.topic)
	if !r.declareProbe(ch, dead, holding, amqp.Table{}) {
		return
	}
	ttl, lease := lifetime{setting: "the message-ttl limit of a policy"}, lifetime{setting: "the expires limit of a policy"}
	renewed := false // since the unused queue was created
	for ok := true; ok; ok = loop.Pause(ctx, expiryEvery) {
		state, err := ch.QueueDeclarePassive(holding, false, false, true, false, nil)
		if err != nil {
			return
		}
		ttl.observe(r.settings, dead, state.Messages == 0)
		if state.Messages == 0 && r.publisher.publish(ctx, destination{key: holding}, amqp.Publishing{}) == nil {
			ttl.born = time.Now()
		}
		if lease.born.IsZero() {
			if !r.declareProbe(ch, dead, unused, amqp.Table{"x-message-ttl": int64(0)}) { // so that it stays empty
				return
			}
			lease.born, renewed = time.Now(), false
		}
		// A passive declare would count as a use of this classic queue, but a message does not.
		gone := errors.Is(r.publisher.publish(ctx, destination{key: unused}, amqp.Publishing{}), broker.ErrNoTopic)
		lease.observe(r.settings, dead, gone)
		if err := cmp.Or(ttl.unsafe, lease.unsafe); err != nil {
			r.unsafe.Store(topic, err)
		} else {
			r.unsafe.Delete(topic)
		}
		if gone || !renewed && time.Since(lease.born) >= headStart {
			renewed = true
			if err := r.renewLease(ctx, conn, topic, lease.limit > 0); err != nil && lease.limit > 0 && ctx.Err() == nil {
				r.settings.WarnOnce("a queue can't be kept from expiring", "queue "+dead.String(), err.Error())
			}
		}
	}
}

// declareProbe creates a test queue for the policies of q, and reports whether that has worked.
func (r *Rabbit) declareProbe(ch *amqp.Channel, q queue, name string, arguments amqp.Table) bool {
	arguments["x-queue-type"] = "classic"
	arguments["x-dead-letter-exchange"], arguments["x-dead-letter-routing-key"] = "", name+"-none"
	_, err := ch.QueueDeclare(name, false, false, true, false, arguments)
	if err != nil {
		r.settings.WarnOnce("policies are not checked", "queue "+q.String(), "a test queue can't be declared")
	}
	return err == nil
}

// renewLease makes the dead-letter queue of topic count as used. Only reading does that for a quorum queue; declaring,
// binding and publishing don't. Reading replaces each letter by a copy, so a queue with letters is read only if a policy
// is known to expire it.
func (r *Rabbit) renewLease(ctx context.Context, conn *amqp.Connection, topic string, expires bool) error {
	name := deadQueue(topic).String()
	switch count, exists, err := length(conn, name); {
	case err != nil || !exists || count > 0 && !expires:
		return err
	case count > 0:
		return r.Letters(ctx, topic, func(*event.Event) (bool, error) { return false, nil })
	}
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	d, arrived, err := ch.Get(name, false)
	if arrived {
		err = r.renew(ctx, name, &d)
	}
	return cmp.Or(err, ch.Close())
}
