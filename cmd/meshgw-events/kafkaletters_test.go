package main

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/meshgw/meshgw/test/poll"
)

func rejectAll(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) }

func TestKafkaDeadLettersKeepTheirCompressionAndTheirNullValue(t *testing.T) {
	t.Parallel()
	k, s := anyKafka(t), startService(t, rejectAll)
	large := bytes.Repeat([]byte(`{"article": 7},`), 100_000)
	k.produce(t, []*kgo.Record{{Topic: "orders", Key: []byte("ann"), Value: large}, {Topic: "orders", Key: []byte("ann")}},
		kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	p := start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address)
	poll.Within(t, patience, "both are dead", p.metric(`meshgw_events_dead_letters{topic="orders"} 2`))
	s.answers(nil)
	must(0, lettersAsTyped(t.Context(), []string{"--broker", k.url(), "retry", "orders", "--all"}, io.Discard))
	if got := s.waitFor(2); got[0].body != string(large) {
		t.Errorf("got %d bytes first", len(got[0].body))
	}
	tombstones := 0
	for _, r := range k.consume(t, "orders", 4) {
		if r.Value == nil {
			tombstones++
		}
	}
	if tombstones != 2 {
		t.Errorf("the topic has %d tombstones, want the original and its retry", tombstones)
	}
}

func TestKafkaRemovedLettersNeedNoGroupAndOthersKeepTheirAge(t *testing.T) {
	t.Parallel()
	k := startKafka(t)
	since := time.Now().Add(-48 * time.Hour)
	var letters []*kgo.Record
	for _, id := range []string{"removed-by-0.9.0", "kept", "dropped"} {
		letters = append(letters, &kgo.Record{Topic: "orders-dead", Timestamp: since, Headers: []kgo.RecordHeader{{Key: "ce_id", Value: []byte(id)}}})
	}
	k.produce(t, letters)
	admin, read := k.admin(t), kadm.Offsets{}
	read.AddOffset("orders-dead", 0, 1, -1)
	must(0, admin.CommitAllOffsets(t.Context(), "meshgw-events-letters", read))
	show := func(want int) {
		t.Helper()
		var out strings.Builder
		must(0, lettersAsTyped(t.Context(), []string{"--broker", k.url(), "show", "orders"}, &out))
		if text := out.String(); strings.Count(text, since.Format(time.RFC3339)) != want || strings.Count(text, "\n") != want+1 || !strings.Contains(text, "kept") {
			t.Errorf("want %d letters since %v in\n%s", want, since, text)
		}
	}
	show(2)
	start(t, "--broker", k.url(), "--deliver", "orders=http://"+startService(t, nil).address).waitForReadyz(200)
	must(admin.DeleteGroup(t.Context(), "meshgw-events-letters")) // as Kafka does after a week
	show(2)
	must(0, lettersAsTyped(t.Context(), []string{"--broker", k.url(), "drop", "orders", "dropped"}, io.Discard))
	show(1)
}

// The permissions are those of the table in docs/reference/events.md.
func TestKafkaDocumentedPermissionsAreEnough(t *testing.T) {
	t.Parallel()
	var admin *kadm.Client
	var url string
	if *kafkaDir != "" {
		admin, url = useRealKafka(t).admin(t), "kafka://"+address(cluster.sasl[2])
	} else {
		k := startKafka(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "secret"), kfake.User("PLAIN", "shop", "secret"))
		admin, url = kadm.NewClient(k.client(t, kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))), k.url()
	}
	allow := func(resources *kadm.ACLBuilder, operations ...kmsg.ACLOperation) {
		for _, result := range must(admin.CreateACLs(t.Context(), resources.Allow("User:shop").ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...))) {
			must(0, result.Err)
		}
	}
	allow(kadm.NewACLs().Topics("orders", "orders-dead"), kadm.OpRead, kadm.OpWrite, kadm.OpDescribeConfigs)
	allow(kadm.NewACLs().Groups("shipping"), kadm.OpRead)
	login, s := []string{"--broker", url, "--broker-login", writeFile(t, "shop:secret")}, startService(t, rejectAll)
	p := start(t, append(login, "--group", "shipping", "--deliver", "orders=http://"+s.address)...)
	p.publish("orders", "bad")
	p.post("/publish/others", "x").want(t, 403, "Write permission for topic others")
	poll.Within(t, patience, "it is dead", p.metric(`meshgw_events_dead_letters{topic="orders"} 1`))
	s.answers(nil)
	retry := func() error {
		return lettersAsTyped(t.Context(), append(login, "retry", "orders", "--all"), io.Discard)
	}
	if err := retry(); err == nil || !strings.Contains(err.Error(), "Delete permission for topic orders-dead") {
		t.Errorf("got %v", err)
	}
	allow(kadm.NewACLs().Topics("orders-dead"), kadm.OpDelete)
	poll.Within(t, patience, "the permission applies", retry)
	s.waitFor(1)
	poll.Within(t, patience, "no dead letter is left", p.metric(`meshgw_events_dead_letters{topic="orders"} 0`))
	poll.Within(t, patience, "nothing waits", p.metric(`meshgw_events_waiting{topic="orders"} 0`))
	if n := s.repeats(); n > 0 {
		t.Error("the refused command has published the letter")
	}
}
