package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

var kafkaDir = flag.String("kafka", "", "`DIRECTORY` with the jars of Kafka 4, as scripts/integration/test-events installs them; the shared tests then use only this broker")

// realKafka is a cluster of three brokers, the last of which is also the controller. Starting it takes long, so all tests
// use the same cluster, one after the other.
type realKafka struct {
	inUse       sync.Mutex
	t           *testing.T // the test that uses the cluster
	dir         string
	ports, sasl [3]int // only the SASL listeners are subject to ACLs
	running     [3]*exec.Cmd
	victim      int // the broker that kill, start and signal apply to
}

var cluster realKafka

// useRealKafka returns the cluster with no other topics than an empty orders and orders-dead.
func useRealKafka(t *testing.T) *kafkaServer {
	t.Helper()
	skipIfShort(t)
	cluster.inUse.Lock()
	t.Cleanup(cluster.inUse.Unlock)
	cluster.t = t
	if cluster.dir == "" {
		cluster.launch()
	}
	k := &kafkaServer{address(cluster.ports[2])}
	admin := kadm.NewClient(k.client(t))
	if old := must(admin.ListTopics(t.Context())).Names(); len(old) > 0 {
		must(0, must(admin.DeleteTopics(t.Context(), old...)).Error())
	}
	created := must(admin.CreateTopics(t.Context(), 4, 3, nil, "orders", "orders-dead"))
	must(0, created.Error())
	cluster.waitUntilInSync(created["orders"].ID, created["orders-dead"].ID)
	return k
}

func (c *realKafka) launch() {
	c.t.Helper()
	const id = "bWVzaGd3LWV2ZW50cy10ZQ"
	c.dir = must(os.MkdirTemp("", "kafka")) // it outlives the test
	controller := address(freePort(c.t))
	for n := range c.ports {
		c.ports[n], c.sasl[n] = freePort(c.t), freePort(c.t)
		served := "PLAINTEXT://" + address(c.ports[n]) + ",SASL_PLAINTEXT://" + address(c.sasl[n])
		roles, listeners, data := "broker", served, filepath.Join(c.dir, fmt.Sprint(n))
		if n == 2 {
			roles, listeners = "broker,controller", served+",CONTROLLER://"+controller
		}
		must(0, os.WriteFile(c.file(n, "properties"), fmt.Appendf(nil, `node.id=%d
process.roles=%s
log.dirs=%s
listeners=%s
advertised.listeners=%s
controller.listener.names=CONTROLLER
controller.quorum.voters=2@%s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_shop="secret";
auto.create.topics.enable=false
default.replication.factor=3
min.insync.replicas=2
offsets.topic.num.partitions=3
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=8388608
`, n, roles, data, listeners, served, controller), 0o600))
		if n < 2 { // a broker needs only this file
			must(0, os.Mkdir(data, 0o700))
			must(0, os.WriteFile(filepath.Join(data, "meta.properties"), fmt.Appendf(nil, "version=1\nnode.id=%d\ncluster.id=%s\n", n, id), 0o600))
		} else if out, err := java("kafka.tools.StorageTool", "format", "-t", id, "-c", c.file(n, "properties")).CombinedOutput(); err != nil {
			c.t.Fatalf("%v\n%s", err, out)
		}
	}
	for n := range c.ports {
		c.run(n)
	}
	c.waitUntilInSync()
	// A new broker can take longer for its first record than a publisher waits.
	k := &kafkaServer{address(c.ports[2])}
	must(k.admin(c.t).CreateTopic(c.t.Context(), 3, 3, nil, "warm-up"))
	k.produce(c.t, backlog("warm-up", 3, 100, 0))
}

func (c *realKafka) file(n int, kind string) string {
	return filepath.Join(c.dir, fmt.Sprint(n, ".", kind))
}

func java(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{"-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", *kafkaDir + "/*"}, args...)...)
}

func (c *realKafka) run(n int) {
	log := must(os.Create(c.file(n, "log")))
	defer log.Close()
	cmd := java("kafka.Kafka", c.file(n, "properties"))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{}
	rig.DieWithParent(cmd)
	must(0, cmd.Start())
	c.running[n] = cmd
}

// waitUntilInSync waits until every broker knows the topics with the given IDs, and sees all replicas of all topics in sync.
func (c *realKafka) waitUntilInSync(ids ...[16]byte) {
	c.t.Helper()
	for n, port := range c.ports {
		client := (&kafkaServer{address(port)}).client(c.t)
		poll.Within(c.t, patience, fmt.Sprintf("broker %d is ready", n), func() error {
			ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
			defer cancel()
			state, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
			if err == nil {
				err = inSync(state, ids)
			}
			if err != nil {
				time.Sleep(200 * time.Millisecond) // a starting broker needs the processor
				return fmt.Errorf("%w\n%s", err, must(os.ReadFile(c.file(n, "log"))))
			}
			return nil
		})
	}
}

func inSync(state *kmsg.MetadataResponse, ids [][16]byte) error {
	known := map[[16]byte]bool{}
	for _, topic := range state.Topics {
		known[topic.TopicID] = true
		for _, p := range topic.Partitions {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("topic %s is not in sync", *topic.Topic)
			}
		}
	}
	for _, id := range ids {
		if !known[id] {
			return errors.New("a topic is missing")
		}
	}
	if len(state.Brokers) < 3 {
		return errors.New("a broker is missing")
	}
	return nil
}

func (c *realKafka) signal(s syscall.Signal) { must(0, c.running[c.victim].Process.Signal(s)) }

func (c *realKafka) kill() {
	c.signal(syscall.SIGKILL)
	_ = c.running[c.victim].Wait()
}

// start starts the killed broker again. The next fault hits the other broker that is not the controller.
func (c *realKafka) start() {
	c.t.Helper()
	c.run(c.victim)
	c.waitUntilInSync()
	c.victim = 1 - c.victim
}

// stop ends the cluster, if a test has started it.
func (c *realKafka) stop() {
	for _, cmd := range c.running {
		if cmd != nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	}
	_ = os.RemoveAll(c.dir)
}

// anyKafka returns the real Kafka if there is one, and otherwise the stand-in.
func anyKafka(t *testing.T) *kafkaServer {
	t.Helper()
	if *kafkaDir != "" {
		return useRealKafka(t)
	}
	return startKafka(t)
}

// produce writes records to the partitions that they name.
func (s *kafkaServer) produce(t *testing.T, records []*kgo.Record, options ...kgo.Opt) {
	t.Helper()
	client := s.client(t, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))...)
	must(0, client.ProduceSync(t.Context(), records...).FirstErr())
	client.Close()
}

// consume returns at least n records from the start of a topic. A poll can return only an error, or nothing at all.
func (s *kafkaServer) consume(t *testing.T, topic string, n int) []*kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := s.client(t, kgo.ConsumeTopics(topic))
	var records []*kgo.Record
	for len(records) < n {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("got %d of %d records", len(records), n)
		}
		if err := fetches.Err(); err != nil {
			t.Log(err)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}
