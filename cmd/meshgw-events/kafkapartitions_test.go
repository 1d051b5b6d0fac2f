package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/meshgw/meshgw/test/poll"
)

// backlog returns events of one key for each partition. Their bodies are PARTITION-NUMBER, a space and the padding.
func backlog(topic string, partitions, each, padding int) []*kgo.Record {
	var records []*kgo.Record
	for p := range partitions {
		for n := 1; n <= each; n++ {
			value := fmt.Appendf(nil, "%d-%d %*s", p, n, padding, "")
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Key: []byte(strconv.Itoa(p)), Value: value})
		}
	}
	return records
}

func (s *kafkaServer) admin(t *testing.T) *kadm.Client {
	t.Helper()
	return kadm.NewClient(s.client(t))
}

// slowService returns the URL of a service that accepts every event after it has called work, concurrently for all requests.
func slowService(t *testing.T, work func(r *http.Request, body string)) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		work(r, string(body))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestKafkaBacklogsOfAllPartitionsAreDeliveredTogether(t *testing.T) {
	t.Parallel()
	k := anyKafka(t)
	must(k.admin(t).CreateTopic(t.Context(), 12, -1, nil, "shops"))
	k.produce(t, backlog("shops", 12, 2000, 0))
	var underWay, delivered atomic.Int32
	together := make(chan struct{})
	url := slowService(t, func(*http.Request, string) {
		if underWay.Add(1) == 12 {
			close(together)
		}
		select {
		case <-together:
		case <-t.Context().Done():
		}
		time.Sleep(50 * time.Millisecond)
		delivered.Add(1)
	})
	start(t, "--broker", k.url(), "--deliver", "shops="+url, "--timeout", patience.String())
	poll.Within(t, patience, "all partitions have a request under way", atLeast(12, func() int { return int(underWay.Load()) }))
	began := time.Now()
	poll.Within(t, patience, "the backlogs are delivered", atLeast(600, func() int { return int(delivered.Load()) }))
	rate := float64(delivered.Load()) / time.Since(began).Seconds()
	t.Logf("%.0f events a second", rate)
	if full() && rate < 200 {
		t.Errorf("%.0f events a second, want 200", rate)
	}
}

func TestKafkaCompressedBacklogTakesLittleMemory(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	k := startKafka(t)
	partitions, each := 40, 1000
	if full() {
		partitions, each = 400, 3000
	}
	must(k.admin(t).CreateTopic(t.Context(), int32(partitions), 1, nil, "shops"))
	value := bytes.Repeat([]byte("x"), 1000)
	for first := 0; first < partitions; first += 40 {
		var records []*kgo.Record
		for n := range 40 * each {
			records = append(records, &kgo.Record{Topic: "shops", Partition: int32(first + n/each), Key: []byte("k"), Value: value})
		}
		k.produce(t, records, kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	}
	var seen sync.Map
	var reached, delivered atomic.Int32
	url := slowService(t, func(r *http.Request, _ string) {
		partition, _, _ := strings.Cut(r.Header.Get("ce-id"), "-")
		if _, known := seen.LoadOrStore(partition, true); !known {
			reached.Add(1)
		}
		delivered.Add(1)
		time.Sleep(20 * time.Millisecond)
	})
	p := startLogged(t, "--broker", k.url(), "--deliver", "shops="+url)
	poll.Within(t, patience, "all partitions have deliveries", atLeast(partitions, func() int { return int(reached.Load()) }))
	poll.Within(t, patience, "the backlogs are delivered", atLeast(40*partitions, func() int { return int(delivered.Load()) }))
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.process.running.Process.Pid))
	if err != nil {
		t.Skip("the peak of memory is known only on Linux")
	}
	peak := must(strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))) >> 10
	t.Logf("the peak is %d MiB", peak)
	if peak >= 512 {
		t.Errorf("the replica took %d MiB", peak)
	}
}

func TestKafkaBatchLargerThanAPartitionsAllowanceArrivesInOrder(t *testing.T) {
	t.Parallel()
	k, s := anyKafka(t), startService(t, nil)
	k.produce(t, backlog("orders", 2, 300, 40<<10), kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerLinger(time.Second), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address)
	checkOrder(t, s.waitFor(600))
	if n := s.repeats(); n > 0 {
		t.Errorf("%d repeats", n)
	}
}

func TestKafkaBlockedPartitionLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	fake := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, "orders", "clicks")))
	t.Cleanup(fake.Close)
	k, s := &kafkaServer{fake.ListenAddrs()[0]}, startService(t, nil)
	p := start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address)
	// After this error the client can't know whether the record is stored. The key foobar belongs to partition 2.
	fault := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Partitions: []int32{2}, Err: kerr.NotEnoughReplicasAfterAppend, Count: -1})
	p.post("/publish/orders", "first", "Event-Key: foobar").want(t, 503, "partition 2 of topic orders")
	var clients sync.WaitGroup
	for n := range 50 {
		clients.Go(func() {
			p.post("/publish/orders", fmt.Sprint("refused ", n), "Event-Key: foobar").want(t, 503, "partition 2")
		})
	}
	p.post("/publish/clicks", "click", "Event-Key: foobar").want(t, 202, "")
	for range 20 {
		p.post("/publish/orders", strings.Repeat("x", 40<<10)).want(t, 202, "")
	}
	clients.Wait()
	fault.Remove()
	p.publish("orders", "last", "Event-Key: foobar")
	poll.Within(t, patience, "nothing waits", p.metric(`meshgw_events_waiting{topic="orders"} 0`))
	if n, _ := s.count(); n < 2 || n > 4 { // the first event and one probe may have been stored
		t.Errorf("the service got %d different events", n)
	}
}

func TestKafkaAddedPartitionsAreUsedWithinSeconds(t *testing.T) {
	t.Parallel()
	k, s := anyKafka(t), startService(t, nil)
	old := start(t, "--broker", k.url(), "--deliver", "orders=http://"+s.address)
	old.publish("orders", "before")
	s.waitFor(1)
	must(0, must(k.admin(t).UpdatePartitions(t.Context(), 12, "orders")).Error())
	time.Sleep(10 * time.Second) // the pause that the manual asks for
	replicas := []*program{old, start(t, "--broker", k.url())}
	for n := 1; n <= 6; n++ {
		for key := range 8 {
			replicas[n%2].publish("orders", fmt.Sprintf("%d-%d", key, n), fmt.Sprint("Event-Key: ", key))
		}
	}
	got := s.waitFor(49)
	checkOrder(t, got)
	partitions := map[string]*kgo.Record{}
	for _, r := range k.consume(t, "orders", 49) {
		if other := partitions[string(r.Key)]; r.Key != nil && other != nil && other.Partition != r.Partition {
			t.Errorf("key %s is in partitions %d and %d", r.Key, other.Partition, r.Partition)
		}
		partitions[string(r.Key)] = r
	}
}

func TestKafkaSlowRequestHoldsUpOnlyItsPartitionInARebalance(t *testing.T) {
	t.Parallel()
	k, s := anyKafka(t), startService(t, nil)
	must(k.admin(t).CreateTopic(t.Context(), 4, -1, nil, "reports"))
	var hanging, delivered atomic.Int32
	release := make(chan struct{})
	url := slowService(t, func(*http.Request, string) {
		hanging.Add(1)
		select {
		case <-release:
		case <-t.Context().Done():
		}
		delivered.Add(1)
	})
	args := []string{"--broker", k.url(), "--group", "shop.eu", "--timeout", "10m", "--deliver", "orders=http://" + s.address, "--deliver", "reports=" + url}
	k.produce(t, backlog("reports", 4, 2, 0))
	start(t, args...).waitForReadyz(200)
	poll.Within(t, patience, "four requests hang", atLeast(4, func() int { return int(hanging.Load()) }))
	second := start(t, args...)
	poll.Within(t, patience, "the second replica delivers the other topic", func() error {
		second.publish("orders", strings.Repeat("x", 70<<10))
		if second.metric(`meshgw_events_delivered_total{topic="orders"} 0`)() == nil {
			return io.ErrNoProgress
		}
		return nil
	})
	if n := hanging.Load(); n != 4 {
		t.Errorf("%d requests: a partition has moved while its request was under way", n)
	}
	close(release)
	poll.Within(t, patience, "all reports arrive", atLeast(8, func() int { return int(delivered.Load()) }))
	poll.Within(t, patience, "nothing waits", second.metric(`meshgw_events_waiting{topic="reports"} 0`))
}

func TestKafkaDeletedEventsAreReportedAsLost(t *testing.T) {
	t.Parallel()
	k, s := anyKafka(t), startService(t, nil)
	args := []string{"--broker", k.url(), "--deliver", "orders=http://" + s.address}
	k.produce(t, backlog("orders", 1, 1, 0))
	first := start(t, args...)
	s.waitFor(1)
	poll.Within(t, patience, "nothing waits", first.metric(`meshgw_events_waiting{topic="orders"} 0`))
	first.stop()
	k.produce(t, backlog("orders", 1, 400, 1))
	before := kadm.Offsets{}
	before.AddOffset("orders", 0, 400, -1)
	must(0, must(k.admin(t).DeleteRecords(t.Context(), before)).Error())
	p := startLogged(t, args...)
	s.waitFor(2)
	p.waitForLog("ERROR", "deleted events", "399")
	poll.Within(t, patience, "they are counted", p.metric(`meshgw_events_lost_total{topic="orders"} 399`))
}

func TestKafkaOffsetsOfAnEarlierTopicDoNotApply(t *testing.T) {
	t.Parallel()
	k, s := startKafka(t, kfake.MaxVersions(kversion.V4_1_0())), startService(t, nil)
	args := []string{"--broker", k.url(), "--deliver", "orders=http://" + s.address}
	k.produce(t, backlog("orders", 1, 5, 0))
	p, admin := start(t, args...), k.admin(t)
	s.waitFor(5)
	p.stop()
	late := must(admin.FetchOffsets(t.Context(), defaultGroup)).Offsets()
	must(admin.DeleteTopic(t.Context(), "orders"))
	must(admin.CreateTopic(t.Context(), 4, 1, nil, "orders"))
	must(0, k.admin(t).CommitAllOffsets(t.Context(), defaultGroup, late))
	k.produce(t, backlog("orders", 1, 10, 1))
	start(t, args...)
	ids := map[string]bool{}
	for _, d := range s.waitFor(15) {
		ids[d.id] = true
	}
	if len(ids) != 15 {
		t.Errorf("15 events have %d IDs", len(ids))
	}
}

// A broker acknowledges a batch without storing it if the producer has used its sequence number before. Before Kafka 4.1,
// events reach a recreated topic before the replica knows that it is another topic.
func TestKafkaEventsOfARecreatedTopicAreNotTakenForDuplicates(t *testing.T) {
	t.Parallel()
	k := startKafka(t, kfake.MaxVersions(kversion.V4_0_0()))
	p, admin := start(t, "--broker", k.url()), k.admin(t)
	p.post("/publish/orders", "old", "Event-Key: a").want(t, 202, "")
	must(admin.DeleteTopic(t.Context(), "orders"))
	must(admin.CreateTopic(t.Context(), 4, 1, nil, "orders"))
	// The replica refuses only one event, which is the first if it has refreshed its metadata in the meantime.
	if p.post("/publish/orders", "first", "Event-Key: c").status == 202 {
		poll.Within(t, patience, "the replica notices the new topic", func() error {
			if p.post("/publish/orders", "probe", "Event-Key: a").status == 202 {
				return errors.New("events are still accepted")
			}
			return nil
		})
	}
	stored := func() (n int64) {
		must(admin.ListEndOffsets(t.Context(), "orders")).Each(func(o kadm.ListedOffset) { n += o.Offset })
		return n
	}
	before := stored()
	p.publish("orders", "second", "Event-Key: c")
	if stored() == before {
		t.Error("an event got 202, and was not stored")
	}
}

func TestKafkaFirstAddressMayHang(t *testing.T) {
	t.Parallel()
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { silent.Close() })
	k, s := startKafka(t), startService(t, nil)
	start(t, "--broker", "kafka://"+silent.Addr().String()+","+k.address).publish("orders", "event")
	start(t, "--broker", "kafka://"+silent.Addr().String()+","+k.address, "--deliver", "orders=http://"+s.address)
	s.waitFor(1)
}

func TestKafkaHangingBrokerDoesNotDelayTheShutdown(t *testing.T) {
	t.Parallel()
	broker, url := startBroker(t, "kafka")
	s := startService(t, nil)
	p := start(t, "--broker", url, "--deliver", "orders=http://"+s.address)
	p.publish("orders", "event")
	s.waitFor(1)
	broker.signal(syscall.SIGSTOP)
	p.waitForReadyz(503)
	began := time.Now()
	p.stop()
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("it took %v", took)
	}
}
