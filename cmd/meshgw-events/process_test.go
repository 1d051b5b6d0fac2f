package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// rabbitDir is where a RabbitMQ is, as scripts/integration/test-events installs it. Without one, the tests do without RabbitMQ.
var rabbitDir = flag.String("rabbit", "", "`DIRECTORY` of a RabbitMQ: /usr, or that of a conda environment")

// TestMain lets this program be started again as a part that can be killed.
func TestMain(m *testing.M) {
	role := os.Getenv("MESHGW_EVENTS_TEST")
	if role == "" {
		code := m.Run()
		cluster.stop()
		os.Exit(code)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var err error
	switch role {
	case "copy":
		err = run(ctx, os.Args[1:])
	case "curl":
		err = runCurl(os.Args[1:])
	case "plain":
		err = runPlain(os.Args[1])
	case "library":
		err = runLibrary(ctx, os.Args[1])
	default:
		err = runBroker(ctx, role, os.Args[1], os.Args[2])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runBroker is NATS, or what stands in for Kafka.
func runBroker(ctx context.Context, kind, port, dir string) error {
	n, err := strconv.Atoi(port)
	if err != nil {
		return err
	}
	switch kind {
	case "nats":
		s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: n, JetStream: true, StoreDir: dir, NoSigs: true, NoLog: true})
		if err != nil {
			return err
		}
		s.Start()
	case "kafka":
		if _, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(n), kfake.DataDir(dir), kfake.SeedTopics(8, "orders", "orders-dead")); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// process can be killed and started again. It has a process group of its own, so that it goes with its children.
type process struct {
	t       testing.TB
	command func() *exec.Cmd
	port    int
	running *exec.Cmd
}

func startProcess(tb testing.TB, port int, command func() *exec.Cmd) *process {
	tb.Helper()
	skipIfShort(tb)
	p := &process{t: tb, command: command, port: port}
	tb.Cleanup(p.kill)
	p.start()
	return p
}

func (p *process) start() {
	p.t.Helper()
	p.running = p.command()
	p.running.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	rig.DieWithParent(p.running)
	if err := p.running.Start(); err != nil {
		p.t.Fatal(err)
	}
	poll.Within(p.t, patience, "port "+strconv.Itoa(p.port)+" is open", func() error {
		c, err := net.Dial("tcp", address(p.port))
		if err == nil {
			err = c.Close()
		}
		return err
	})
}

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	_ = p.running.Wait()
}

func (p *process) signal(s syscall.Signal) {
	if err := syscall.Kill(-p.running.Process.Pid, s); err != nil && !errors.Is(err, syscall.ESRCH) {
		p.t.Error(err)
	}
}

// again returns a command that runs this program in another role.
func again(tb testing.TB, role string, args ...string) *exec.Cmd {
	tb.Helper()
	skipIfShort(tb)
	self, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Env = append(os.Environ(), "MESHGW_EVENTS_TEST="+role, "MESHGW_EVENTS_COUNT="+filepath.Join(tb.TempDir(), "count"))
	return cmd
}

func skipIfShort(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("starts real processes; make test-long runs it")
	}
}

// startBroker returns a broker that can be killed, and its URL. config has further lines for rabbitmq.conf.
func startBroker(tb testing.TB, kind string, config ...string) (*process, string) {
	tb.Helper()
	port, dir := freePort(tb), tb.TempDir()
	if kind == "rabbit" {
		mapper, nodes := freePort(tb), freePort(tb)
		p := startProcess(tb, port, func() *exec.Cmd { return rabbitCommand(tb, port, mapper, nodes, dir, config) })
		url := "amqp://" + address(port)
		poll.Within(tb, patience, "RabbitMQ accepts a login", func() error { // its port can be open for a moment before that
			conn, err := amqp.Dial(url)
			if err == nil {
				err = conn.Close()
			}
			return err
		})
		return p, url
	}
	return startProcess(tb, port, func() *exec.Cmd { return again(tb, kind, strconv.Itoa(port), dir) }), kind + "://" + address(port)
}

// rabbitCommand starts RabbitMQ so that it stays on loopback and in its process group, its port mapper too. Port is
// for clients, and nodes for other nodes.
func rabbitCommand(tb testing.TB, port, mapper, nodes int, dir string, config []string) *exec.Cmd {
	tb.Helper()
	found, err := filepath.Glob(*rabbitDir + "/lib/rabbitmq/lib/rabbitmq_server-*/sbin")
	if err != nil || len(found) == 0 {
		found = []string{*rabbitDir + "/lib/rabbitmq/sbin"}
	}
	for name, text := range map[string]string{
		"rabbitmq.conf":   fmt.Sprintf("listeners.tcp.1 = 127.0.0.1:%d\nlog.console = false\nlog.file.level = error\n%s\n", port, strings.Join(config, "\n")),
		"enabled_plugins": "[].",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			tb.Fatal(err)
		}
	}
	cmd := exec.Command("sh", "-c", `epmd & exec "$0/rabbitmq-server" >"$HOME/out" 2>&1`, found[0])
	cmd.Dir = dir // Erlang writes crash dumps into its working directory
	cmd.Env = append(os.Environ(), "PATH="+*rabbitDir+"/bin:"+os.Getenv("PATH"), "HOME="+dir,
		fmt.Sprint("ERL_EPMD_PORT=", mapper), "ERL_EPMD_ADDRESS=127.0.0.1",
		fmt.Sprintf("RABBITMQ_NODENAME=test%d@localhost", port), fmt.Sprint("RABBITMQ_DIST_PORT=", nodes),
		"RABBITMQ_BASE="+dir, "RABBITMQ_MNESIA_BASE="+dir+"/data", "RABBITMQ_LOG_BASE="+dir+"/log", "RABBITMQ_PID_FILE="+dir+"/pid",
		"RABBITMQ_CONFIG_FILE="+dir+"/rabbitmq", "RABBITMQ_ENABLED_PLUGINS_FILE="+dir+"/enabled_plugins", "RABBITMQ_CONF_ENV_FILE=/dev/null",
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}")
	return cmd
}
