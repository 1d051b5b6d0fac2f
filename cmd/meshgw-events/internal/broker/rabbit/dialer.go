package rabbit

import (
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// dialer connects to one server of the cluster after the other.
type dialer struct {
	settings *broker.Settings
	vhost    string
	attempts atomic.Uint32
}

func (d *dialer) dial() (*amqp.Connection, error) {
	user, password, err := d.settings.Login()
	if err != nil {
		return nil, err
	}
	if user == "" {
		user, password = "guest", "guest" // as RabbitMQ is installed
	}
	config := amqp.Config{
		SASL:       []amqp.Authentication{&amqp.PlainAuth{Username: user, Password: password}},
		Vhost:      d.vhost,
		Heartbeat:  5 * time.Second,
		Dial:       amqp.DefaultDial(3 * time.Second),
		Properties: amqp.Table{"connection_name": "meshgw-events"},
	}
	scheme := "amqp://"
	if d.settings.TLS != nil {
		scheme, config.TLSClientConfig = "amqps://", d.settings.TLS.Clone() // DialConfig writes the host's name to it
	}
	all := d.settings.Addresses
	return amqp.DialConfig(scheme+all[int(d.attempts.Add(1)-1)%len(all)]+"/", config)
}

// queue is where the events of a part of a topic are.
type queue struct{ topic, part string }

func (q queue) String() string { return q.topic + "." + q.part }

// declare sees to it that a queue exists. One that does stays as its owner has set it up.
func declare(conn *amqp.Connection, q queue) error {
	_, ch, err := length(conn, q)
	if err != nil {
		return err
	}
	if ch != nil {
		return ignoreClosed(ch.Close())
	}
	if ch, err = conn.Channel(); err != nil {
		return err
	}
	arguments := amqp.Table{"x-queue-type": "quorum"}
	if q.part != broker.Unkeyed {
		arguments["x-single-active-consumer"] = true // else copies would mix up the order
	}
	if version, _ := conn.Properties["version"].(string); major(version) >= 4 {
		arguments["x-delivery-limit"] = int64(-1) // it would drop events that come back 20 times, as in a long outage
	}
	_, err = ch.QueueDeclare(q.String(), true, false, false, false, arguments)
	return errors.Join(err, ignoreClosed(ch.Close()))
}

func ignoreClosed(err error) error {
	if errors.Is(err, amqp.ErrClosed) {
		return nil
	}
	return err
}

func major(version string) int {
	first, _, _ := strings.Cut(version, ".")
	n, _ := strconv.Atoi(first)
	return n
}
