package rabbit

import (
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
		user, password = "guest", "guest" // the default login of RabbitMQ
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
		scheme = "amqps://"
		config.TLSClientConfig = d.settings.TLS.Clone() // DialConfig writes the host's name to it
	}
	all := d.settings.Addresses
	return amqp.DialConfig(scheme+all[int(d.attempts.Add(1)-1)%len(all)]+"/", config)
}
