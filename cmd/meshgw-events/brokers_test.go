package main

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kfake"
)

// testBroker is a broker with the topic orders.
type testBroker interface {
	url() string
}

// brokerKinds returns the brokers for the tests that all brokers share.
func brokerKinds() []string {
	switch {
	case *kafkaDir != "":
		return []string{"kafka"}
	case *rabbitDir != "":
		return []string{"nats", "kafka", "rabbit"}
	}
	return []string{"nats", "kafka"}
}

// eachBroker runs a test with every broker that this machine has.
func eachBroker(t *testing.T, test func(t *testing.T, b testBroker)) {
	t.Helper()
	for _, kind := range brokerKinds() {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			switch kind {
			case "nats":
				test(t, startNATS(t, server.Options{}))
			case "kafka":
				test(t, anyKafka(t))
			case "rabbit":
				test(t, startRabbit(t))
			}
		})
	}
}

// kafkaServer is a real Kafka, or kfake, which speaks its protocol.
type kafkaServer struct{ address string }

func startKafka(t *testing.T, options ...kfake.Opt) *kafkaServer {
	t.Helper()
	cluster, err := kfake.NewCluster(append(options, kfake.NumBrokers(1), kfake.SeedTopics(4, "orders", "orders-dead"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &kafkaServer{cluster.ListenAddrs()[0]}
}

func (s *kafkaServer) url() string { return "kafka://" + s.address }

type rabbitServer struct{ at string }

func startRabbit(t *testing.T) *rabbitServer {
	t.Helper()
	_, url := startBroker(t, "rabbit")
	return &rabbitServer{url}
}

func (s *rabbitServer) url() string { return s.at }
