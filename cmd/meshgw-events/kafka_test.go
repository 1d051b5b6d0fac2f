package main

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/test/poll"
)

// client returns another team's client of the server.
func (s *kafkaServer) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client := must(kgo.NewClient(append(options, kgo.SeedBrokers(s.address))...))
	t.Cleanup(client.Close)
	return client
}

// create makes a topic with one partition; settings are like "name=value".
func (s *kafkaServer) create(t *testing.T, topic string, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	must(kadm.NewClient(s.client(t)).CreateTopic(t.Context(), 1, 1, configs, topic))
}

func TestKafkaRecordsAreCompressedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	k.create(t, "plain")
	start(t, "--broker", k.url()).publish("plain", strings.Repeat("x", 1000))
	start(t, "--broker", k.url(), "--kafka-compression", "gzip").publish("plain", strings.Repeat("x", 1000))
	client := k.client(t, kgo.ConsumeTopics("plain"))
	for _, want := range []kgo.CompressionCodecType{kgo.CodecNone, kgo.CodecGzip} {
		if got := client.PollRecords(t.Context(), 1).Records()[0].Attrs.CompressionType(); got != uint8(want) {
			t.Errorf("got codec %d, want %d", got, want)
		}
	}
}

// Kafka allows an idempotent producer only with acks=all. The Java client and KafkaJS put the key foobar in partition 2 of 4.
func TestKafkaProducerIsIdempotentAndPartitionsLikeOtherClients(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	start(t, "--broker", k.url()).publish("orders", "", "Event-Key: foobar")
	r := k.client(t, kgo.ConsumeTopics("orders")).PollRecords(t.Context(), 1).Records()[0]
	if r.ProducerID < 0 || r.Partition != 2 || r.Value == nil {
		t.Errorf("got producer %d, partition %d and value %#v", r.ProducerID, r.Partition, r.Value)
	}
}

func TestKafkaAbortedTransactionsOfAnExistingTopicAreNotDelivered(t *testing.T) {
	t.Parallel()
	k, s := startKafka(t), startService(t, nil)
	k.create(t, "shop.v1")
	client := k.client(t, kgo.TransactionalID("shop"))
	for _, value := range []string{"aborted", "committed", "aborted"} {
		must(0, client.BeginTransaction())
		must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.v1", Value: []byte(value)}).First())
		must(0, client.EndTransaction(t.Context(), value == "committed"))
	}
	p := start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address, "--read-from", "orders=shop.v1")
	s.waitFor(1)
	poll.Within(t, patience, "nothing waits", p.metric(`meshgw_events_waiting{topic="orders"} 0`))
	if got := s.taken(); len(got) != 1 || got[0].body != "committed" {
		t.Errorf("got %+v", got)
	}
	// Without the epoch, a broker that has lost the end of its log can't say so, and new events are skipped.
	if at, _ := must(k.admin(t).FetchOffsets(t.Context(), "meshgw-events")).Lookup("shop.v1", 0); at.LeaderEpoch < 0 {
		t.Errorf("the offset %d after a transaction has no leader epoch", at.At)
	}
}

func TestKafkaStuckEventBoundsRepeats(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	k.create(t, "stuck")
	s := startService(t, func(w http.ResponseWriter, body string) {
		if body == "0" {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	var records []*kgo.Record
	for n := range 3000 {
		records = append(records, &kgo.Record{Topic: "stuck", Value: []byte(strconv.Itoa(n))})
	}
	must(k.client(t).ProduceSync(t.Context(), records...).First())
	p := startLogged(t, "--broker", k.url(), "--deliver", "stuck=http://"+s.address)
	p.waitForLog("dead letters can't be stored", "stuck-dead")
	s.waitFor(1020) // by then reading has slowed down
	p.restart()
	k.create(t, "stuck-dead")
	s.waitFor(2999)
	if n := s.repeats(); n > 1500 {
		t.Errorf("%d repeats", n)
	}
}

func TestKafkaStuckKeyDoesNotStarveOtherPartitions(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	s := startService(t, func(w http.ResponseWriter, body string) {
		if body == "stuck" {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	client := k.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for range 1000 {
		records = append(records, &kgo.Record{Topic: "orders", Key: []byte("ann"), Value: []byte("stuck")})
	}
	must(client.ProduceSync(t.Context(), records...).First())
	p := startLogged(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address, "--attempts", "1000")
	p.waitForLog("the service takes no events now")
	must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 1, Value: []byte("other")}).First())
	s.waitFor(1)
}

func TestKafkaSubscriptionReturnsAfterDataLoss(t *testing.T) {
	t.Parallel()
	s, port := startService(t, nil), freePort(t)
	empty := func() *kfake.Cluster {
		return must(kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(port), kfake.SeedTopics(1, "orders", "orders-dead")))
	}
	cluster := empty()
	t.Cleanup(func() { cluster.Close() })
	k := &kafkaServer{address(port)}
	p := start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address)
	for n := range 3 {
		p.publish("orders", fmt.Sprint("before ", n))
	}
	s.waitFor(3)
	cluster.Close()
	cluster = empty()
	p.publish("orders", "after the restart")
	s.waitFor(4)

	must(kadm.NewClient(k.client(t)).DeleteTopic(t.Context(), "orders"))
	p.waitForReadyz(503)
	k.create(t, "orders")
	p.publish("orders", "after the deletion")
	s.waitFor(5)
	p.waitForReadyz(200)
}

func TestKafkaTopicsThatDropEventsAreRefused(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	p, allowing := start(t, "--broker", k.url()), start(t, "--broker", k.url(), "--allow-loss")
	for _, setting := range []string{"retention.bytes=100000", "retention.ms=60000", "retention.bytes=0", "retention.ms=0"} {
		topic := strings.ReplaceAll(setting, "=", "-")
		k.create(t, topic, setting)
		p.post("/publish/"+topic, "", "Event-Key: ann").want(t, 409, "--allow-loss")
		allowing.post("/publish/"+topic, "", "Event-Key: ann").want(t, 202, "")
	}
}

func TestKafkaTopicsWithOrdinaryRetentionOnlyCauseAWarning(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	p := startLogged(t, "--broker", k.url())
	for _, setting := range []string{"cleanup.policy=compact", "retention.bytes=1073741824", "retention.ms=86400000"} {
		topic, _, _ := strings.Cut(setting, "=")
		k.create(t, topic, setting)
		p.post("/publish/"+topic, "", "Event-Key: ann").want(t, 202, "")
		p.waitForLog("WARN", "topic "+topic)
	}
}

func TestKafkaTooLargeEventFailsAlone(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	k.create(t, "small", "max.message.bytes=5000")
	p := start(t, "--broker", k.url())
	whileOthersPublish(p, "small", func() {
		for range 20 {
			p.post("/publish/small", strings.Repeat("x", 6000), "Event-Key: ann").want(t, 413, "")
		}
	})
}
