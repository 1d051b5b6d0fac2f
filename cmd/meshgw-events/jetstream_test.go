package main

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/test/poll"
)

// client returns another team's client of the server.
func (s *natsServer) client(options ...nats.Option) jetstream.JetStream {
	conn := must(nats.Connect(s.url(), options...))
	s.t.Cleanup(conn.Close)
	return must(jetstream.New(conn))
}

func TestNATSExistingStreamAndSubject(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{})
	js := n.client()
	s := startService(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) })
	p := start(t, "--broker", n.url(), "--deliver", "orders=http://"+s.address, "--read-from", "orders=SHOP/shop.orders.*",
		"--publish-to", "paid=shop.orders.paid", "--publish-to", "lost=nowhere")
	p.do(http.MethodGet, "/readyz", nil).want(t, 503, "orders")
	poll.Within(t, patience, "the metric shows it", p.metric(`meshgw_events_subscription_up{topic="orders"} 0`))

	must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "SHOP", Subjects: []string{"shop.>"}}))
	must(js.Publish(t.Context(), "shop.users.created", []byte("user")))
	must(js.Publish(t.Context(), "shop.orders.created", []byte("order")))
	p.waitForReadyz(200)
	poll.Within(t, patience, "the order is a dead letter", p.metric(`meshgw_events_dead_letters{topic="orders"} 1`))
	s.answers(nil)
	lettersOutput(t, n.url(), "retry", "orders", "--all")
	if got := s.waitFor(1)[0]; got.body != "order" || got.header.Get("ce-subject") != "shop.orders.created" {
		t.Errorf("got %+v", got)
	}
	p.post("/publish/paid", "payment").want(t, 202, "")
	s.waitFor(2)
	p.post("/publish/lost", "").want(t, 404, "no stream stores the subject nowhere")
	p.post("/publish/orders", "").want(t, 404, "--publish-to")
	p.post("/publish/shop", "").want(t, 409, "another stream")
	poll.Within(t, patience, "nothing waits", p.metric(`meshgw_events_waiting{topic="orders"} 0`))
}

func TestNATSDropsRepeatsOnlyWithinATopic(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{})
	stream := must(n.client().CreateStream(t.Context(), jetstream.StreamConfig{Name: "SHOP", Subjects: []string{"shop.>"}}))
	p := start(t, "--broker", n.url(), "--publish-to", "placed=shop.placed", "--publish-to", "checked=shop.checked")
	const order = `{"specversion": "1.0", "id": "7", "source": "/shop", "type": "order"}`
	for _, topic := range []string{"placed", "checked", "placed", "checked"} {
		p.post("/publish/"+topic, order, "Content-Type: application/cloudevents+json").want(t, 202, "")
	}
	if stored := must(stream.Info(t.Context())).State.Msgs; stored != 2 {
		t.Errorf("the stream has %d messages, want one for each topic", stored)
	}
}

func TestNATSExistingStreamKeepsTheOrderOfAKeyAfterARestart(t *testing.T) {
	t.Parallel()
	n, s := startNATS(t, server.Options{}), startService(t, nil)
	js := n.client()
	stream := must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "SHOP", Subjects: []string{"shop"}}))
	const held, all = 3, 6
	for i := 1; i <= all; i++ {
		must(js.PublishMsg(t.Context(), &nats.Msg{Subject: "shop", Header: nats.Header{"event-key": {"ann"}}, Data: fmt.Append(nil, "ann-", i)}))
	}
	// This client stands for the previous process, which has ended while it held the first events.
	consumer := must(stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "shipping-topic-orders", AckPolicy: jetstream.AckExplicitPolicy}))
	var unacknowledged []jetstream.Msg
	for range held {
		unacknowledged = append(unacknowledged, must(consumer.Next()))
	}
	start(t, "--broker", n.url(), "--group", "shipping", "--deliver", "orders=http://"+s.address, "--read-from", "orders=SHOP")
	poll.Within(t, patience, "the later events are handed out", atLeast(all, func() int { return int(must(consumer.Info(t.Context())).Delivered.Stream) }))
	for _, msg := range slices.Backward(unacknowledged) {
		must(0, msg.Nak())
	}
	checkOrder(t, s.waitFor(all))
}

func TestNATSGeneratedIDsDifferInAStreamThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	n, s := startNATS(t, server.Options{}), startService(t, nil)
	js := n.client()
	for turn := 1; turn <= 2; turn++ {
		must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "SHOP", Subjects: []string{"shop"}}))
		must(js.Publish(t.Context(), "shop", fmt.Append(nil, turn)))
		p := start(t, "--broker", n.url(), "--deliver", "orders=http://"+s.address, "--read-from", "orders=SHOP")
		s.waitFor(turn)
		p.stop()
		must(0, js.DeleteStream(t.Context(), "SHOP"))
	}
	if got := s.taken(); got[0].id == got[len(got)-1].id {
		t.Errorf("both events have the ID %s", got[0].id)
	}
}

func TestNATSEventsOfVersion030ArriveAsBefore(t *testing.T) {
	t.Parallel()
	n, s := startNATS(t, server.Options{}), startService(t, nil)
	start(t, "--broker", n.url(), "--deliver", "orders=http://"+s.address).waitForReadyz(200)
	must(n.client().PublishMsg(t.Context(), &nats.Msg{Subject: "orders.3", Header: nats.Header{
		"ce-specversion": {"1.0"}, "ce-id": {"caf%C3%A9"}, "ce-source": {"s"}, "ce-type": {"t"},
		"ce-datacontenttype": {"text/plain;%20charset=utf-8"}, "event-key": {"a%20b"},
	}}))
	if got := s.waitFor(1)[0]; got.id != "caf%C3%A9" || got.key != "a%20b" || got.header.Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("got %+v", got)
	}
}

func TestNATSUnreadSubjectsAreReported(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{})
	js := n.client()
	must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}}))
	must(js.Publish(t.Context(), "orders.created", nil))
	startLogged(t, "--broker", n.url(), "--deliver", "orders=http://"+startService(t, nil).address).waitForLog("WARN", "--read-from orders=orders")
}

func TestNATSStreamsThatDropEventsAreRefused(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{})
	js, p, allowing := n.client(), start(t, "--broker", n.url()), start(t, "--broker", n.url(), "--allow-loss")
	for setting, config := range map[string]jetstream.StreamConfig{
		"max_msgs":             {MaxMsgs: 5},
		"max_bytes":            {MaxBytes: 5000},
		"max_msgs_per_subject": {MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew},
		"max_age":              {MaxAge: time.Minute},
		"interest":             {Retention: jetstream.InterestPolicy},
	} {
		config.Name, config.Subjects = setting, []string{setting + ".*"}
		must(js.CreateStream(t.Context(), config))
		p.post("/publish/"+setting, "").want(t, 409, "--allow-loss")
		allowing.post("/publish/"+setting, "").want(t, 202, "")
	}
	must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "small", Subjects: []string{"small.*"}, MaxBytes: 5000, Discard: jetstream.DiscardNew}))
	p.post("/publish/small", strings.Repeat("x", 6000)).want(t, 413, "")
	p.post("/publish/small", strings.Repeat("x", 3000)).want(t, 202, "")
	p.post("/publish/small", strings.Repeat("x", 3000)).want(t, 503, "")
	p.post("/publish/orders", structuredWithKey(100_000), "Content-Type: application/cloudevents+json").want(t, 413, "")
}

func TestNATSStreamsWithOrdinaryLimitsOnlyCauseAWarning(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{})
	must(n.client().CreateStream(t.Context(), jetstream.StreamConfig{
		Name: "orders", Subjects: []string{"orders.*"}, MaxBytes: 100 << 20, MaxMsgs: 1_000_000, MaxAge: 24 * time.Hour,
	}))
	p := startLogged(t, "--broker", n.url())
	p.publish("orders", "")
	p.waitForLog("WARN", "max_bytes")
}

func structuredWithKey(size int) string {
	return fmt.Sprintf(`{"specversion":"1.0","id":"1","source":"s","type":"t","partitionkey":%q}`, strings.Repeat("k", size))
}

func TestNATSSubscriptionReturnsAfterDataLoss(t *testing.T) {
	t.Parallel()
	n, s := startNATS(t, server.Options{}), startService(t, nil)
	p := start(t, "--broker", n.url(), "--deliver", "orders=http://"+s.address)
	p.publish("orders", "before", "Event-Key: ann")
	s.waitFor(1)
	n.stop()
	poll.Within(t, patience, "the metric shows it", p.metric(`meshgw_events_subscription_up{topic="orders"} 0`))
	if err := os.RemoveAll(n.options.StoreDir + "/jetstream"); err != nil {
		t.Fatal(err)
	}
	n.start()
	p.publish("orders", "after the restart", "Event-Key: ann")
	s.waitFor(2)
	p.waitForReadyz(200)
	if err := n.client().DeleteStream(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	p.publish("orders", "after the deletion", "Event-Key: ann")
	s.waitFor(3)
}

func TestNATSPausedConsumerIsReported(t *testing.T) {
	t.Parallel()
	n, s := startNATS(t, server.Options{}), startService(t, nil)
	js, args := n.client(), []string{"--broker", n.url(), "--group", "shipping", "--deliver", "orders=http://" + s.address}
	p := startLogged(t, args...)
	p.waitForReadyz(200)
	must(js.PauseConsumer(t.Context(), "orders", "shipping-any", time.Now().Add(time.Hour)))
	p.waitForReadyz(503)
	poll.Within(t, patience, "the metric shows it", p.metric(`meshgw_events_subscription_up{topic="orders"} 0`))
	p.waitForLog("WARN", "paused", "shipping-any")

	later := startLogged(t, args...)
	later.waitForLog("WARN", "paused", "shipping-any")
	later.do(http.MethodGet, "/readyz", nil).want(t, 503, "orders")

	p.publish("orders", "waits")
	p.publish("orders", "has another consumer", "Event-Key: ann")
	if got := s.waitFor(1)[0]; got.body != "has another consumer" {
		t.Errorf("got %+v", got)
	}
	must(js.ResumeConsumer(t.Context(), "orders", "shipping-any"))
	s.waitFor(2)
	p.waitForReadyz(200)
}

// roundTrip checks that an event is published and delivered.
func roundTrip(t *testing.T, args ...string) {
	t.Helper()
	s := startService(t, nil)
	start(t, append(args, "--deliver", "orders=http://"+s.address)...).publish("orders", "x")
	s.waitFor(1)
}

func TestNATSLeafNode(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	hub := startNATS(t, server.Options{ServerName: "hub", JetStreamDomain: "hub", LeafNode: server.LeafNodeOpts{Host: "127.0.0.1", Port: port}})
	remotes := []*server.RemoteLeafOpts{{URLs: []*url.URL{{Scheme: "nats", Host: address(port)}}}}
	edge := startNATS(t, server.Options{ServerName: "edge", LeafNode: server.LeafNodeOpts{Remotes: remotes}})
	roundTrip(t, "--broker", edge.url())
	start(t, "--broker", edge.url(), "--nats-domain", "hub").publish("central", "x")
	if got := stored(t, hub, "central"); len(got) != 1 {
		t.Errorf("the hub has %d events", len(got))
	}
}

func TestNATSClusterOfTwo(t *testing.T) {
	t.Parallel()
	ports := [2]int{freePort(t), freePort(t)}
	var n *natsServer
	for i, port := range ports {
		n = startNATS(t, server.Options{
			ServerName: fmt.Sprint("n", i), Cluster: server.ClusterOpts{Name: "two", Host: "127.0.0.1", Port: port},
			Routes: server.RoutesFromStr("nats://" + address(ports[1-i])),
		})
	}
	roundTrip(t, "--broker", n.url())
	if got := must(n.client().Stream(t.Context(), "orders")).CachedInfo().Config.Replicas; got != 2 {
		t.Errorf("the stream has %d replicas", got)
	}
}

func TestNATSTokenLogin(t *testing.T) {
	t.Parallel()
	n := startNATS(t, server.Options{Authorization: "s3cret"})
	start(t, "--broker", n.url(), "--broker-login", writeFile(t, "s3cret\r\n")).publish("orders", "")
	start(t, "--broker", strings.Replace(n.url(), "//", "//s3cret@", 1)).publish("orders", "")
	start(t, "--broker", n.url(), "--broker-login", writeFile(t, "wrong\n")).post("/publish/orders", "").want(t, 503, "")
}

func TestNATSAccountWithLimits(t *testing.T) {
	t.Parallel()
	options := must(server.ProcessConfigFile(writeFile(t, `accounts { SHOP {
		users: [{user: shop, password: secret}]
		jetstream {max_file: 64MB, max_bytes_required: true, max_ack_pending: 100}
	} }`)))
	n := startNATS(t, *options)
	login := writeFile(t, "\nshop:secret\r\n  \r\n")
	startLogged(t, "--broker", n.url(), "--broker-login", writeFile(t, "shop:secret \n")).waitForLog("WARN", "ends with a space")
	roundTrip(t, "--broker", n.url(), "--broker-login", login)
	start(t, "--broker", n.url(), "--broker-login", login, "--nats-max-bytes", "1000000").publish("sized", "")
	if got := must(n.client(nats.UserInfo("shop", "secret")).Stream(t.Context(), "sized")).CachedInfo().Config.MaxBytes; got != 1000000 {
		t.Errorf("max_bytes is %d", got)
	}
}

func TestNATSDeniedSubjectIsNotTakenForAnOutage(t *testing.T) {
	t.Parallel()
	denied := &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"secret.*", "$JS.API.STREAM.*.hidden"}}}
	n := startNATS(t, server.Options{Users: []*server.User{{Username: "shop", Password: "secret", Permissions: denied}}})
	p := start(t, "--broker", n.url(), "--broker-login", writeFile(t, "shop:secret"))
	p.publish("orders", "")
	var clients sync.WaitGroup // each request waits for its timeout
	for _, topic := range []string{"secret", "hidden"} {
		clients.Go(func() { p.post("/publish/"+topic, "").want(t, 403, topic) })
	}
	clients.Wait()
}
