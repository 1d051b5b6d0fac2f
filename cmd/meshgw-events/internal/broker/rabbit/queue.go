package rabbit

import (
	"errors"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// queue is where the events of a part of a topic are.
type queue struct{ topic, part string }

func (q queue) String() string { return q.topic + "." + q.part }

func (q queue) destination() destination { return destination{key: q.String(), own: q} }

// queues returns the topic's own queues. The first is for events without a key.
func queues(topic string) []queue {
	all := []queue{{topic, broker.Unkeyed}}
	for n := range broker.Partitions {
		all = append(all, queue{topic, broker.PartName(n)})
	}
	return all
}

// deadQueue returns the queue for the dead letters of topic.
func deadQueue(topic string) queue { return queue{broker.DeadTopic(topic), broker.Unkeyed} }

// declare sees to it that a queue exists. An existing queue stays as its owner has set it up.
func declare(conn *amqp.Connection, q queue) error {
	if _, exists, err := length(conn, q.String()); err != nil || exists {
		return err
	}
	err := create(conn, q.String(), q.arguments(conn, true))
	if hasCode(err, amqp.AccessRefused) { // dead-lettering needs permission to read the queue and to publish
		err = create(conn, q.String(), q.arguments(conn, false))
	}
	if hasCode(err, amqp.PreconditionFailed) { // a replica of another version may have been faster
		if _, exists, _ := length(conn, q.String()); exists {
			return nil
		}
	}
	return err
}

// arguments returns the arguments of a queue. With rescue, whatever a policy removes from the queue becomes a dead letter.
func (q queue) arguments(conn *amqp.Connection, rescue bool) amqp.Table {
	arguments := quorum(conn)
	if q.part != broker.Unkeyed {
		arguments["x-single-active-consumer"] = true // else replicas would mix up the order
	}
	if rescue && !strings.HasSuffix(q.topic, broker.DeadSuffix) {
		arguments["x-dead-letter-exchange"] = ""
		arguments["x-dead-letter-routing-key"] = deadQueue(q.topic).String()
		arguments["x-dead-letter-strategy"] = "at-least-once"
	}
	return arguments
}

// quorum returns the arguments that all queues have.
func quorum(conn *amqp.Connection) amqp.Table {
	arguments := amqp.Table{
		"x-queue-type": "quorum",
		"x-overflow":   "reject-publish", // by default, a max-length policy drops the oldest events
	}
	version, _ := conn.Properties["version"].(string)
	first, _, _ := strings.Cut(version, ".")
	if major, _ := strconv.Atoi(first); major >= 4 {
		// By default, the broker drops events that come back 20 times, as they do in a long outage.
		arguments["x-delivery-limit"] = int64(-1)
	}
	return arguments
}

// create declares a durable queue. It fails with PreconditionFailed if the queue exists with other arguments.
func create(conn *amqp.Connection, name string, arguments amqp.Table) error {
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	if _, err := ch.QueueDeclare(name, true, false, false, false, arguments); err != nil {
		return err // the error has closed the channel
	}
	return ch.Close()
}

// length returns how many messages wait in a queue, apart from those that consumers hold.
func length(conn *amqp.Connection, name string) (n int, exists bool, err error) {
	ch, err := conn.Channel()
	if err != nil {
		return 0, false, err
	}
	state, err := ch.QueueDeclarePassive(name, true, false, false, false, nil)
	if hasCode(err, amqp.NotFound) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err // the error has closed the channel
	}
	return state.Messages, true, ch.Close()
}

func hasCode(err error, code int) bool {
	refused, ok := errors.AsType[*amqp.Error](err)
	return ok && refused.Code == code
}
