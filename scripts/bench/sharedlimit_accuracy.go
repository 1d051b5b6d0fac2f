//go:build linux

package main

import (
	"fmt"
	"net/http"
	"syscall"
	"time"
)

// A limitFault is a signal to one process of a cluster. A frozen process stands in for a lost machine.
type limitFault struct {
	name    string
	process int
	signal  syscall.Signal // zero for no fault
}

func limitFaults() []limitFault {
	const lastNode, redis = limitNodes - 1, limitNodes
	return []limitFault{
		{name: "none"},
		{"a node is killed", lastNode, syscall.SIGKILL},
		{"a node is frozen", lastNode, syscall.SIGSTOP},
		{"Redis is killed", redis, syscall.SIGKILL},
		{"Redis is frozen", redis, syscall.SIGSTOP},
	}
}

// limitAccuracy measures what clients get from a shared limit in bursts, and under a steady load with faults.
func (b *bench) limitAccuracy() error {
	if err := b.limitBursts(); err != nil {
		return err
	}
	title := fmt.Sprintf("a shared limit of %d/s, for %d s after a fault", steadyRequests, b.faultSeconds())
	table(title, "", "fault", "clients at 2.5 times the limit: admitted / limit",
		"clients at 0.8 times the limit: responses", "their slowest, ms")
	for _, system := range b.limitSystems() {
		for _, fault := range limitFaults() {
			if !system.suffers(fault) {
				continue
			}
			if err := b.limitDuring(system, fault); err != nil {
				return err
			}
		}
	}
	return nil
}

// suffers reports whether a fault tells something new about the system. The proxies in front of Redis share nothing
// else, so they do not notice that one of them is gone.
func (s limitSystem) suffers(fault limitFault) bool {
	return fault.signal == 0 || s.hasRedis == (fault.process == limitNodes)
}

func (b *bench) faultSeconds() int { return 3 * b.seconds }

// limitBursts measures how much of a burst is admitted. The proxies share one core, so requests that arrive at once
// leave a proxy little time to hear from its peers. The other gaps show how much of the excess is due to that.
func (b *bench) limitBursts() error {
	const clients, requests = 10, 3 * burstRequests
	const warm, apart = 300 * time.Millisecond, 100 * time.Millisecond
	const title = "bursts of %d requests to three nodes, against a shared limit of %d/m: admitted / limit"
	table(fmt.Sprintf(title, requests, burstRequests), "", "at once", "0.2 ms apart", "1 ms apart")
	for _, system := range b.limitSystems() {
		c, err := system.ready(0)
		if err != nil {
			return err
		}
		cells := []string{system.name}
		for _, gap := range []time.Duration{0, 200 * time.Microsecond, time.Millisecond} {
			load := plan{Addrs: listenAddrs(c[:limitNodes]), Path: "/burst/1k", Warm: warm}
			load.Senders = []sender{{Key: "opens the connections", Count: 2 * requests}}
			for i := range clients {
				start := warm + time.Duration(i)*apart
				key := fmt.Sprint(gap.Microseconds(), "-", i)
				load.Senders = append(load.Senders, sender{Key: key, Start: start, Gap: gap, Count: requests})
			}
			var got []received
			if err := b.client(b.part("keyed", load), &got, nil); err != nil {
				return err
			}
			cells = append(cells, spread(admittedShares(got[1:], burstRequests)))
		}
		row(cells...)
		b.stopAll()
	}
	return nil
}

// limitDuring prints the row of one fault. Clients avoid a node that fails, as they would behind a load balancer.
func (b *bench) limitDuring(system limitSystem, fault limitFault) error {
	const clients = 6            // the number of clients of each kind
	const warm = 2 * time.Second // the greedy clients use up their bursts in this time
	defer b.stopAll()
	c, err := system.ready(0)
	if err != nil {
		return err
	}
	load := plan{Addrs: listenAddrs(c[:limitNodes]), Path: "/steady/1k", Warm: warm}
	load.AvoidsLast = fault.signal != 0 && fault.process < limitNodes
	length := warm + time.Duration(b.faultSeconds())*time.Second
	for _, share := range []float64{2.5, 0.8} {
		gap := time.Duration(float64(time.Second) / steadyRequests / share)
		for i := range clients {
			start := gap * time.Duration(i) / clients
			key := fmt.Sprint(share, "-", i)
			load.Senders = append(load.Senders, sender{Key: key, Start: start, Gap: gap, Count: int(length / gap)})
		}
	}
	var got []received
	err = b.client(b.part("keyed", load), &got, func() error {
		time.Sleep(warm)
		return syscall.Kill(-c[fault.process].Process.Pid, fault.signal)
	})
	if err != nil {
		return err
	}
	responses, slowest := summarize(got[clients:])
	admitted := admittedShares(got[:clients], steadyRequests*b.faultSeconds())
	rowf("%s | %s | %s | %s | %.0f", system.name, fault.name, spread(admitted), kinds(responses), slowest)
	return nil
}

func listenAddrs(c cluster) (addrs []string) {
	for _, p := range c {
		addrs = append(addrs, p.setup.Listen)
	}
	return addrs
}

// admittedShares returns for each sender how many of its requests were admitted, as a share of the limit.
func admittedShares(got []received, limit int) (shares []float64) {
	for _, r := range got {
		shares = append(shares, float64(r.Statuses[http.StatusOK])/float64(limit))
	}
	return shares
}

// summarize counts the responses of several senders by status, and returns the longest time of a request in ms.
func summarize(got []received) (responses map[string]int, slowest float64) {
	responses = map[string]int{}
	for _, r := range got {
		slowest = max(slowest, r.Slowest)
		for status, count := range r.Statuses {
			kind := fmt.Sprint("with status ", status)
			if status == 0 {
				kind = "without a response"
			}
			responses[kind] += count
		}
	}
	return responses, slowest
}
