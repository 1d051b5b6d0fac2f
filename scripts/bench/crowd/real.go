package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
)

const (
	checkInterval = "10s"
	// startPause is the wait after a node has started, for each node on this machine that has to learn of it.
	startPause = 10 * time.Millisecond
	sampled    = 12 // nodes whose metrics are read, since that costs more than gossip
)

// measureReal measures a mesh of real nodes whose endpoints are checked: while it is idle, and what an edit costs.
func measureReal(o options, dir string) error {
	file, err := writeRoutes(o, dir, "") // checks begin when all are there: each new node would move them to others
	if err != nil {
		return err
	}
	// All endpoints have this port, each at its own address of 127.9.0.0/16.
	endpoints, err := net.Listen("tcp4", "0.0.0.0:9000")
	if err != nil {
		return fmt.Errorf("listen for the endpoints: %w", err)
	}
	defer func() { _ = endpoints.Close() }()
	go func() {
		ignore := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		_ = http.Serve(endpoints, ignore) // #nosec G114 -- only for a measurement
	}()

	var nodes []*node
	defer func() {
		for _, n := range nodes {
			n.stop()
		}
	}()
	for i := range o.real {
		flags := []string{"--join", realAddr + ":7946"}
		if i == 0 {
			flags = []string{"--routes", file}
		}
		name := fmt.Sprintf("n%04d", i)
		region := fmt.Sprintf("r%d", i%o.regions)
		ip := fmt.Sprintf("127.1.%d.%d", i/250, i%250+1)
		n, err := startNode(o, dir, name, region, ip, flags...)
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
		if err := await(time.Minute, "a node serves", func() bool { return n.get("/readyz") != "" }); err != nil {
			return err
		}
		time.Sleep(time.Duration(i) * startPause)
	}
	sample := nodes[:min(sampled, len(nodes))]
	began := time.Now()
	if err := await(5*time.Minute, "all know all others", func() bool {
		for _, n := range sample {
			if n.reports() < o.real {
				return false
			}
			time.Sleep(100 * time.Millisecond)
		}
		return true
	}); err != nil {
		return err
	}
	fmt.Printf(
		"%d nodes know each other %.0f s after the last one has started.\n\n",
		o.real,
		time.Since(began).Seconds(),
	)
	if err := edit(o, 0); err != nil {
		return err
	}
	time.Sleep(20 * time.Second) // the first health checks
	_ = await(time.Minute, "news of the start have spread", func() bool {
		return measure(sample, 3*time.Second).sent < 3000
	})
	fmt.Println("| a node | memory | CPU | gossip sent |\n| --- | --- | --- | --- |")
	idle := printUse(fmt.Sprintf("of %d real ones, idle", o.real), sample, o.window)

	return printEdits(o, sample, idle)
}

// printEdits prints what an edit costs beyond idle. It takes the mean of several, since comparisons of member lists are
// rare and larger than that.
func printEdits(o options, sample []*node, idle use) error {
	const edits, between = 4, 10 * time.Second // all nodes together take some seconds of CPU for one
	edited := make(chan error, 1)
	go func() {
		var err error
		for i := 1; i <= edits && err == nil; i++ {
			time.Sleep(between)
			err = edit(o, i)
		}
		edited <- err
	}()
	window := (edits + 1) * between
	busy := measure(sample, window)
	if err := <-edited; err != nil {
		return err
	}
	each := window.Seconds() / edits / 1000
	fmt.Printf(
		"\nAn edit costs each %.1f kB, %.1f kB of it in streams.\n",
		(busy.sent-idle.sent)*each,
		(busy.streamed-idle.streamed)*each,
	)
	return nil
}

// edit applies the table with health checks and this number at the first node.
func edit(o options, number int) error {
	doc, err := routeTable(o, checkInterval, number)
	if err != nil {
		return err
	}
	client, err := api.New(realAddr+":9901", "", nil)
	if err != nil {
		return fmt.Errorf("ask the first node: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := client.Apply(ctx, doc, api.ApplyOptions{}); err != nil {
		return fmt.Errorf("edit the routes: %w", err)
	}
	return nil
}
