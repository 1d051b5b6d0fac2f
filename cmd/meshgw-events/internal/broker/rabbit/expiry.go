package rabbit

import (
	"context"
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// The policy settings message-ttl and expires show only once their time has passed. This file measures how long a test
// message and an unused test queue live. The test queues end with the connection.

// slowestLook bounds the interval between two looks at a test queue, which is a tenth of its age.
const slowestLook = 30 * time.Second

// expiryProbe measures the time limit of one policy setting.
type expiryProbe struct {
	guard   *guard
	setting string
	queue   string
	message bool // the test is about a message in the queue, not about the queue itself

	// renewAfter is the age at which a test that has found nothing begins again. Zero means never.
	renewAfter time.Duration

	conn   *amqp.Connection // the connection that owns the queue; nil while no test runs
	born   time.Time        // when the test began
	due    time.Time        // when the next look is due
	limit  time.Duration    // zero unless a policy was found
	unsafe error            // set if the limit is a severe risk
}

// expiryProbes returns the tests for the guard's topic. Only dead letters are lost to message-ttl, because other expired
// events become dead letters.
//
// A message-ttl policy applies only to messages that arrive after it was added, so two of its tests are renewed. The
// test of a minute finds a short limit soon, and the test of an hour finds every limit that is a severe risk.
func (g *guard) expiryProbes() []*expiryProbe {
	probes := []*expiryProbe{{guard: g, setting: "the expires limit of a policy", queue: g.probeName("expires")}}
	if g.letters == nil {
		renewals := map[string]time.Duration{"ttl": 0, "ttl-minute": time.Minute, "ttl-hour": time.Hour}
		for name, renewAfter := range renewals {
			probes = append(probes, &expiryProbe{
				guard:      g,
				setting:    "the message-ttl limit of a policy",
				queue:      g.probeName(name),
				message:    true,
				renewAfter: renewAfter,
			})
		}
	}
	return probes
}

// look continues the test if that is due. It begins a new test when the previous test has ended or failed. A failure
// does not change what was found before.
func (p *expiryProbe) look(ctx context.Context, conn *amqp.Connection) (err error) {
	if p.conn != nil && p.conn != conn { // the queue has ended with its connection, which says nothing about policies
		p.conn = nil
		p.due = time.Time{}
	}
	if time.Now().Before(p.due) {
		return nil
	}
	defer func() {
		p.due = time.Now().Add(min(time.Since(p.born)/10, slowestLook))
		if err != nil {
			p.conn = nil
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	if p.conn != nil {
		gone, err := p.gone(ctx)
		if hasCode(err, amqp.NotFound) { // an expires policy has deleted the queue of the test message
			return p.begin(ctx, conn)
		}
		if err != nil {
			return err
		}
		age := time.Since(p.born)
		p.observe(gone, age)
		renew := p.renewAfter > 0 && age > p.renewAfter && p.limit == 0
		if !gone && !renew {
			return nil
		}
	}
	return p.begin(ctx, conn)
}

// begin creates the test queue, and the test message if there is one.
func (p *expiryProbe) begin(ctx context.Context, conn *amqp.Connection) error {
	ch, err := open(conn)
	if err != nil {
		return err
	}
	defer func() { _ = ch.Close() }()
	arguments := amqp.Table{
		"x-queue-type":              "classic",
		"x-dead-letter-exchange":    "",
		"x-dead-letter-routing-key": p.queue + "-none",
	}
	if !p.message {
		arguments["x-message-ttl"] = int64(0) // so that the queue stays empty
	}
	born := time.Now()
	if _, err := ch.QueueDeclare(p.queue, false, false, true, false, arguments); err != nil {
		return err
	}
	p.conn = conn
	p.born = born
	if !p.message {
		return nil
	}
	if _, err := ch.QueuePurge(p.queue, false); err != nil { // the queue may have the message of the previous test
		return err
	}
	return ch.send(ctx, destination{key: p.queue}, amqp.Publishing{})
}

// gone reports whether the test message or the test queue has expired.
func (p *expiryProbe) gone(ctx context.Context) (bool, error) {
	ch, err := open(p.conn)
	if err != nil {
		return false, err
	}
	defer func() { _ = ch.Close() }()
	if p.message {
		state, err := ch.QueueDeclarePassive(p.queue, false, false, true, false, nil)
		return state.Messages == 0, err
	}
	// A passive declare would count as a use of this classic queue, but a message does not.
	if err = ch.send(ctx, destination{key: p.queue}, amqp.Publishing{}); errors.Is(err, errNoQueue) {
		return true, nil
	}
	return false, err
}

// observe weighs the result of a look at the given age.
func (p *expiryProbe) observe(gone bool, age time.Duration) {
	switch {
	case gone && (p.limit == 0 || age < p.limit/2): // the first result is too high if the policy was added later
		p.limit = age.Round(time.Second)
		risk := broker.AgeRisk(p.setting, p.limit)
		p.unsafe = p.guard.rabbit.settings.Weigh(p.guard.object(), []broker.Risk{risk})
	case !gone && age > 2*p.limit: // the policy was changed
		p.limit = 0
		p.unsafe = nil
	}
}
