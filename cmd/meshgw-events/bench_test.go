package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/valyala/fasthttp"
)

const (
	benchClients = 64
	benchTime    = 4 * time.Second
	mostRatio    = 1.8 // of the processor times that BenchmarkPublish compares
)

// BenchmarkPublish compares the processor time of a published event with that of the broker's client library and of a
// plain HTTP request, each in a process of its own. Run it with -benchtime 1x.
func BenchmarkPublish(b *testing.B) {
	kinds := []string{"nats", "kafka"}
	if *rabbitDir != "" {
		kinds = append(kinds, "rabbit")
	}
	for _, kind := range kinds {
		b.Run(kind, func(b *testing.B) {
			for b.Loop() {
				broker, url := startBroker(b, kind)
				ports := [2]int{freePort(b), freePort(b)}
				published := startProcess(b, ports[0], func() *exec.Cmd { return again(b, "copy", "--broker", url, "--listen", address(ports[0])) })
				plain := startProcess(b, ports[1], func() *exec.Cmd { return again(b, "plain", address(ports[1])) })
				library := startProcess(b, broker.port, func() *exec.Cmd { return again(b, "library", url) })
				event := published.perEvent(func() int { return request(b, ports[0]) })
				http := plain.perEvent(func() int { return request(b, ports[1]) })
				own := library.perEvent(func() int {
					before := library.written()
					time.Sleep(benchTime)
					return library.written() - before
				})
				b.ReportMetric(event, "µs/event")
				b.ReportMetric(own, "µs/library")
				b.ReportMetric(http, "µs/http")
				b.ReportMetric(event/(own+http), "ratio")
				if event > mostRatio*(own+http) {
					b.Errorf("an event takes %.0f µs, more than %v times the %.0f of the library and the %.0f of HTTP", event, mostRatio, own, http)
				}
				for _, p := range []*process{library, plain, published, broker} {
					p.kill()
				}
			}
		})
	}
}

// perEvent returns the processor time of a process in µs for each event that do counts.
func (p *process) perEvent(do func() int) float64 {
	p.t.Helper()
	do() // warm
	before := p.processorTime()
	n := do()
	return float64((p.processorTime() - before).Microseconds()) / float64(n)
}

func (p *process) processorTime() time.Duration {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.running.Process.Pid))
	if err != nil {
		p.t.Fatal(err)
	}
	fields := strings.Fields(string(data[bytes.LastIndexByte(data, ')'):]))
	user, _ := strconv.Atoi(fields[12])
	system, _ := strconv.Atoi(fields[13])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// request sends events of 512 bytes for a while, and returns how many were taken.
func request(b *testing.B, port int) int {
	b.Helper()
	var taken atomic.Int64
	var clients sync.WaitGroup
	end := time.Now().Add(benchTime)
	client := &fasthttp.Client{MaxConnsPerHost: benchClients}
	defer client.CloseIdleConnections()
	for c := range benchClients {
		clients.Go(func() {
			req, resp := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
			req.SetRequestURI("http://" + address(port) + "/publish/orders")
			req.Header.SetMethod("POST")
			req.Header.SetContentType("text/plain")
			req.Header.Set("Event-Key", strconv.Itoa(c))
			for name, value := range map[string]string{"specversion": "1.0", "source": "/bench", "type": "order"} {
				req.Header.Set("Ce-"+name, value)
			}
			req.SetBody(make([]byte, 512))
			for n := 0; time.Now().Before(end); n++ {
				req.Header.Set("Ce-Id", fmt.Sprintf("%d-%d-%d", end.UnixNano(), c, n))
				if err := client.Do(req, resp); err != nil || resp.StatusCode() != 202 {
					b.Errorf("%d %s %v", resp.StatusCode(), resp.Body(), err)
					return
				}
				taken.Add(1)
			}
		})
	}
	clients.Wait()
	return int(taken.Load())
}

// runPlain answers requests, and does nothing else.
func runPlain(address string) error {
	server := &fasthttp.Server{Handler: func(c *fasthttp.RequestCtx) { c.SetStatusCode(202) }, NoDefaultServerHeader: true}
	return server.ListenAndServe(address)
}

// runLibrary publishes events with the client library alone, as many at once as request sends. It writes a byte to a
// file for each hundred.
func runLibrary(ctx context.Context, url string) error {
	scheme, at, _ := strings.Cut(url, "://")
	publish, err := map[string]func(string) (func(context.Context, int, string) error, error){"nats": bareNATS, "kafka": bareKafka, "amqp": bareRabbit}[scheme](at)
	if err != nil {
		return err
	}
	out, err := os.Create(os.Getenv("MESHGW_EVENTS_COUNT"))
	if err != nil {
		return err
	}
	defer out.Close()
	var clients sync.WaitGroup
	for c := range benchClients {
		clients.Go(func() {
			for n := 1; ctx.Err() == nil; n++ {
				if err := publish(ctx, c, fmt.Sprintf("%d-%d-%d", os.Getpid(), c, n)); err != nil {
					fmt.Fprintln(os.Stderr, err)
					return
				}
				if n%100 == 0 {
					_, _ = out.Write([]byte{'.'})
				}
			}
		})
	}
	clients.Wait()
	return nil
}

// written returns how many events runLibrary has published.
func (p *process) written() int {
	for _, setting := range p.running.Env {
		if path, ok := strings.CutPrefix(setting, "MESHGW_EVENTS_COUNT="); ok {
			if info, err := os.Stat(path); err == nil {
				return int(info.Size()) * 100
			}
		}
	}
	return 0
}

func bareNATS(at string) (func(context.Context, int, string) error, error) {
	conn, err := nats.Connect("nats://" + at)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	body := make([]byte, 512)
	return func(ctx context.Context, client int, id string) error {
		_, err := js.Publish(ctx, fmt.Sprint("orders.", client%16), body, jetstream.WithMsgID(id))
		return err
	}, nil
}

func bareKafka(at string) (func(context.Context, int, string) error, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(at), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	body := make([]byte, 512)
	return func(ctx context.Context, key int, id string) error {
		r := &kgo.Record{Topic: "orders", Key: []byte(strconv.Itoa(key)), Value: body, Headers: []kgo.RecordHeader{{Key: "ce_id", Value: []byte(id)}}}
		return client.ProduceSync(ctx, r).FirstErr()
	}, nil
}

func bareRabbit(at string) (func(context.Context, int, string) error, error) {
	conn, err := amqp.Dial("amqp://guest:guest@" + at + "/")
	if err != nil {
		return nil, err
	}
	var channels [benchClients]*amqp.Channel
	for i := range channels {
		if channels[i], err = conn.Channel(); err != nil {
			return nil, err
		}
		if err := channels[i].Confirm(false); err != nil {
			return nil, err
		}
	}
	body := make([]byte, 512)
	return func(ctx context.Context, client int, id string) error {
		confirmation, err := channels[client].PublishWithDeferredConfirmWithContext(ctx, "", fmt.Sprint("orders.", client%16), true, false,
			amqp.Publishing{DeliveryMode: amqp.Persistent, MessageId: id, Body: body})
		if err == nil && !confirmation.Wait() {
			err = errors.New("refused")
		}
		return err
	}, nil
}
