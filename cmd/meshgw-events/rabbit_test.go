package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/test/poll"
)

// rabbitDefinitions has a policy for each topic of TestRabbitMQ.
const rabbitDefinitions = `{
	"vhosts": [{"name": "/"}],
	"users": [{"name": "guest", "password": "guest", "tags": []}],
	"permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
	"policies": [
		{"vhost": "/", "name": "limit", "pattern": "^limited", "apply-to": "queues", "priority": 0, "definition": {"delivery-limit": 2}},
		{"vhost": "/", "name": "length", "pattern": "^short", "apply-to": "queues", "priority": 0, "definition": {"max-length": 3}},
		{"vhost": "/", "name": "drop", "pattern": "^dropping", "apply-to": "queues", "priority": 0, "definition": {"max-length": 1000, "overflow": "drop-head"}},
		{"vhost": "/", "name": "drop-letters", "pattern": "^forgetful-dead", "apply-to": "queues", "priority": 0, "definition": {"max-length": 1000, "overflow": "drop-head"}},
		{"vhost": "/", "name": "lease", "pattern": "^leased[.]", "apply-to": "queues", "priority": 0, "definition": {"expires": 2000}},
		{"vhost": "/", "name": "lease-letters", "pattern": "^lent-dead", "apply-to": "queues", "priority": 0, "definition": {"expires": 2000}},
		{"vhost": "/", "name": "high", "pattern": "^patient", "apply-to": "queues", "priority": 0, "definition": {"delivery-limit": 120}},
		{"vhost": "/", "name": "ttl", "pattern": "^expiring", "apply-to": "queues", "priority": 0, "definition": {"message-ttl": 500}}
	]
}`

// TestRabbitMQ has subtests that share a broker, because it takes long to start one.
func TestRabbitMQ(t *testing.T) {
	t.Parallel()
	if *rabbitDir == "" {
		t.Skip("needs RabbitMQ: run scripts/integration/test-events")
	}
	server, url := startBroker(t, "rabbit", "max_message_size = 500000", "load_definitions = "+writeFile(t, rabbitDefinitions))
	t.Run("LaterMessageTTL", func(t *testing.T) { testLaterMessageTTL(t, url, server) })
	for name, test := range map[string]func(*testing.T, string, *amqp.Channel){
		"DeliveryLimit":          testDeliveryLimit,
		"UnprotectedQueue":       testUnprotectedQueue,
		"QueueOfVersion030":      testQueueOfVersion030,
		"Stream":                 testStream,
		"MaxLength":              testMaxLength,
		"DropHead":               testDropHead,
		"HighDeliveryLimit":      testHighDeliveryLimit,
		"FullLetterQueue":        testFullLetterQueue,
		"MessageTTL":             testMessageTTL,
		"RefusalAfterReconnect":  testRefusalAfterReconnect,
		"Expires":                testExpires,
		"ExistingQueue":          testExistingQueue,
		"UnreadQueue":            testUnreadQueue,
		"DeletedQueue":           testDeletedQueue,
		"UnacceptableEventAlone": testUnacceptableEventAlone,
	} {
		t.Run(name, func(t *testing.T) {
			conn := must(amqp.Dial(url))
			defer conn.Close()
			test(t, url, must(conn.Channel()))
		})
	}
}

func testDeliveryLimit(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	var tries atomic.Int32
	s := startService(t, func(w http.ResponseWriter, body string) {
		if body == "bad" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		tries.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	p := startLogged(t, "--broker", url, "--deliver", "limited=http://"+s.address)
	p.waitForLog("WARN", "delivery-limit=2")
	p.publish("limited", "bad")
	poll.Within(t, patience, "there is a dead letter", p.metric(`meshgw_events_dead_letters{topic="limited"} 1`))
	for range 5 {
		if out := lettersOutput(t, url, "show", "limited"); strings.Count(out, "400 Bad Request") != 1 {
			t.Fatalf("got %s", out)
		}
	}
	p.publish("limited", "without a key")
	p.publish("limited", "with a key", "Event-Key: ann")
	for range 4 {
		p.waitForReadyz(200)
		poll.Within(t, patience, "the events are held", atLeast(int(tries.Load())+2, func() int { return int(tries.Load()) }))
		p.restart()
	}
	s.answers(nil)
	if got := s.waitFor(1); got[0].body != "without a key" {
		t.Errorf("got %+v", got)
	}
	poll.Within(t, patience, "the event with a key is a dead letter", p.metric(`meshgw_events_dead_letters{topic="limited"} 2`))
	if out := lettersOutput(t, url, "show", "limited"); !strings.Contains(out, "delivery_limit") {
		t.Errorf("got %s", out)
	}
	lettersOutput(t, url, "retry", "limited", "--all")
	s.waitFor(3)
}

func testUnprotectedQueue(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	must(ch.QueueDeclare("limited-old.any", true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))
	args := []string{"--broker", url, "--deliver", "limited-old=http://" + startService(t, nil).address}
	out, err := again(t, "copy", append(args, "--listen", address(freePort(t)))...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "--allow-loss") {
		t.Errorf("got %v\n%s", err, out)
	}
	start(t, append(args, "--allow-loss")...).waitForReadyz(200)
}

func testQueueOfVersion030(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	must(ch.QueueDeclare("old.any", true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))
	s := startService(t, nil)
	p := startLogged(t, "--broker", url, "--deliver", "old=http://"+s.address)
	p.waitForLog("WARN", "old.any", "max-length")
	p.publish("old", "event")
	s.waitFor(1)
}

func testStream(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	must(ch.QueueDeclare("log", true, false, false, false, amqp.Table{"x-queue-type": "stream"}))
	p := startLogged(t, "--broker", url, "--deliver", "log=http://"+startService(t, nil).address, "--read-from", "log=log")
	p.waitForReadyz(200)
	p.publish("log", "event")
	p.waitForLog("WARN", "the queue is a stream")
}

func testMaxLength(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	p, taken := start(t, "--broker", url), 0
	for n := range 10 {
		if p.post("/publish/short", fmt.Sprint(n)).status == http.StatusAccepted {
			taken++
		}
	}
	if taken < 3 || taken == 10 {
		t.Fatalf("%d events were taken", taken)
	}
	s := startService(t, nil)
	start(t, "--broker", url, "--deliver", "short=http://"+s.address)
	s.waitFor(taken)
}

func testDropHead(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	to := "=http://" + startService(t, nil).address
	for topic, queues := range map[string]string{"dropping": "dropping.*", "forgetful": "forgetful-dead.*"} {
		out, err := again(t, "copy", "--broker", url, "--deliver", topic+to, "--listen", address(freePort(t))).CombinedOutput()
		for _, word := range []string{queues, "overflow=drop-head", "overflow=reject-publish", "--allow-loss"} {
			if err == nil || !strings.Contains(string(out), word) {
				t.Errorf("want a refusal with %q, got %v\n%s", word, err, out)
			}
		}
	}
	out, err := again(t, "copy", "--broker", url, "--deliver", "forgetful"+to, "--read-from", "forgetful=other", "--listen", address(freePort(t))).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "forgetful-dead.*") {
		t.Errorf("want a refusal for the dead letters of an existing queue, got %v\n%s", err, out)
	}
	publisher := start(t, "--broker", url)
	publisher.post("/publish/dropping", "").want(t, 409, "overflow=drop-head")
	publisher.post("/publish/forgetful", "").want(t, 409, "forgetful-dead.*")
	start(t, "--broker", url, "--allow-loss").post("/publish/dropping", "").want(t, 202, "")

	p := startLogged(t, "--broker", url, "--deliver", "dropping"+to, "--deliver", "short-rejecting"+to, "--allow-loss")
	p.waitForLog("WARN", "the queues dropping.*", "drop-head")
	p.waitForLog("WARN", "the queues dropping-dead.*", "drop-head")
	p.waitForReadyz(200)
	if log := string(must(os.ReadFile(p.log))); strings.Contains(log, "the queues short-rejecting") {
		t.Errorf("a policy without overflow causes a warning:\n%s", log)
	}
}

func testHighDeliveryLimit(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	p := start(t, "--broker", url, "--deliver", "patient=http://"+startService(t, nil).address)
	poll.Within(t, patience, "the queues exist", p.metric(`meshgw_events_subscription_up{topic="patient"} 1`))
	p.stop()
	start(t, "--broker", url).post("/publish/patient", "event").want(t, 202, "")
	messages := must(ch.Consume("patient.any", "", false, false, false, false, nil))
	poll.Within(t, patience, "the event is a dead letter", func() error {
		select {
		case d := <-messages:
			return errors.Join(errors.New("it is still delivered"), d.Reject(true))
		default:
		}
		if must(ch.QueueDeclarePassive("patient-dead.any", true, false, false, false, nil)).Messages != 1 {
			return errors.New("there is no dead letter")
		}
		return nil
	})
}

func testFullLetterQueue(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	s := startService(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) })
	p := start(t, "--broker", url, "--deliver", "short-letters=http://"+s.address)
	for n := 1; n <= 4; n++ { // the broker rejects messages once the queue has more than max-length
		p.publish("short-letters", "bad")
		poll.Within(t, patience, "it is a dead letter", p.metric(fmt.Sprint(`meshgw_events_dead_letters_total{topic="short-letters"} `, n)))
	}
	for range 3 {
		if out := lettersOutput(t, url, "show", "short-letters"); strings.Count(out, "400 Bad Request") != 4 {
			t.Fatalf("got %s", out)
		}
	}
}

// waitForRefusal waits until publishing to a topic answers 409 with the given words.
func (p *program) waitForRefusal(topic, words string) {
	p.t.Helper()
	poll.Within(p.t, patience, "publishing is refused", func() error {
		if r := p.post("/publish/"+topic, ""); r.status != http.StatusConflict || !strings.Contains(r.body, words) {
			return fmt.Errorf("%d %s", r.status, r.body)
		}
		return nil
	})
}

func testMessageTTL(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	start(t, "--broker", url).waitForRefusal("expiring-unread", "message-ttl")

	must(ch.QueueDeclare("lasting", true, false, false, false, nil))
	s := startService(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) })
	p := startLogged(t, "--broker", url, "--deliver", "expiring=http://"+s.address, "--read-from", "expiring=lasting")
	p.waitForLog("WARN", "expiring-dead.*", "message-ttl")
	poll.Within(t, patience, "a dead letter is refused", func() error {
		p.publish("expiring", "bad")
		if log := string(must(os.ReadFile(p.log))); !strings.Contains(log, "store a dead letter") {
			return errors.New(log)
		}
		return nil
	})
	p.waitForLog("ERROR", "store a dead letter", "message-ttl")
	p.process.kill()
	poll.Within(t, patience, "the event has stayed in its queue", atLeast(1, func() int {
		return must(ch.QueueDeclarePassive("lasting", true, false, false, false, nil)).Messages
	}))
}

func testLaterMessageTTL(t *testing.T, url string, server *process) {
	t.Helper()
	p := start(t, "--broker", url)
	p.publish("later", "event")
	rabbit := server.command() // for its directory and environment
	control := exec.CommandContext(t.Context(), filepath.Join(rabbit.Args[len(rabbit.Args)-1], "rabbitmqctl"), "set_policy", "later", "^later", `{"message-ttl": 500}`)
	control.Dir, control.Env = rabbit.Dir, rabbit.Env
	if out, err := control.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p.waitForRefusal("later", "message-ttl")
}

func testExpires(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	p := startLogged(t, "--broker", url, "--deliver", "lent=http://"+startService(t, nil).address)
	p.waitForRefusal("leased", "the queues leased.*: the expires limit")
	p.waitForLog("WARN", "lent-dead.*", "the expires limit")
	p.waitForRefusal("lent", "the queues lent-dead.*: the expires limit")
}

func testRefusalAfterReconnect(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	p := startLogged(t, "--broker", url, "--deliver", "expiring-again=http://"+startService(t, nil).address)
	p.waitForReadyz(200)
	p.waitForRefusal("expiring-again", "message-ttl")
	must(ch.QueueDelete("expiring-again.0", false, false, false)) // which ends the subscription's connection
	p.waitForLog("WARN", "the subscription is not running")
	p.post("/publish/expiring-again", "").want(t, 409, "message-ttl")
	p.waitForReadyz(200)
	p.post("/publish/expiring-again", "").want(t, 409, "message-ttl")
}

func testExistingQueue(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	s := startService(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) })
	p := start(t, "--broker", url, "--deliver", "shipping=http://"+s.address, "--read-from", "shipping=ship",
		"--publish-to", "paid=shop/orders.paid", "--publish-to", "unbound=shop")
	p.post("/publish/paid", "").want(t, 404, "no exchange")
	p.do(http.MethodGet, "/readyz", nil).want(t, 503, "shipping")
	must(0, ch.ExchangeDeclare("shop", "topic", true, false, false, false, nil))
	for _, queue := range []string{"ship", "audit"} {
		must(ch.QueueDeclare(queue, true, false, false, false, nil))
		must(0, ch.QueueBind(queue, "orders.*", "shop", false, nil))
	}
	must(0, ch.Publish("shop", "orders.created", false, false, amqp.Publishing{ContentEncoding: "UTF-8", CorrelationId: "c7", ReplyTo: "replies", Type: "order", Body: []byte("order")}))
	poll.Within(t, patience, "the order is a dead letter", p.metric(`meshgw_events_dead_letters{topic="shipping"} 1`))
	s.answers(nil)
	lettersOutput(t, url, "retry", "shipping", "--all")
	if got := s.waitFor(1)[0]; got.header.Get("ce-subject") != "orders.created" || got.header.Get("Content-Encoding") != "" {
		t.Errorf("got %+v", got)
	}
	if h := s.waitFor(1)[0].header; h.Get("Amqp-Correlation-Id") != "c7" || h.Get("Amqp-Reply-To") != "replies" || h.Get("Amqp-Type") != "order" {
		t.Errorf("the properties are missing from %v", h)
	}
	if n := must(ch.QueueDeclarePassive("audit", true, false, false, false, nil)).Messages; n != 1 {
		t.Errorf("the other queue of the exchange has %d messages", n)
	}
	p.post("/publish/paid", "payment").want(t, 202, "")
	p.post("/publish/shipping", "straight to the queue").want(t, 202, "")
	s.waitFor(3)
	p.post("/publish/unbound", "").want(t, 404, "to no queue")
}

func testUnreadQueue(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	must(ch.QueueDeclare("unread", true, false, false, false, nil))
	startLogged(t, "--broker", url, "--deliver", "unread=http://"+startService(t, nil).address).waitForLog("WARN", "--read-from unread=unread")
}

func testDeletedQueue(t *testing.T, url string, ch *amqp.Channel) {
	t.Helper()
	s := startService(t, nil)
	p := start(t, "--broker", url, "--deliver", "deleted=http://"+s.address)
	p.publish("deleted", "before")
	s.waitFor(1)
	must(ch.QueueDelete("deleted.any", false, false, false))
	p.publish("deleted", "after")
	s.waitFor(2)
}

func testUnacceptableEventAlone(t *testing.T, url string, _ *amqp.Channel) {
	t.Helper()
	p := start(t, "--broker", url)
	whileOthersPublish(p, "large", func() {
		for range 3 {
			p.post("/publish/large", structuredWithKey(200_000), "Content-Type: application/cloudevents+json").want(t, 413, "frame_max")
			p.post("/publish/large", strings.Repeat("x", 600_000)).want(t, 413, "")
			p.post("/publish/amq.reserved", "").want(t, 403, "")
		}
	})
}
