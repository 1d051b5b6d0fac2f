package availability

import (
	"context"
	"math"
	"os"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes/drift"
)

// meter measures the load of this process between two calls.
type meter struct {
	at           time.Time
	cpu          time.Duration
	cpus         float64   // how many CPUs this process may use
	quotaRead    time.Time // when cpus was read
	requests     uint64
	used         float64   // share of the CPU since the last call, not smoothed
	filesCounted time.Time // when open files were counted
	load         roster.Load
}

// smoothing is the time constant of the averages.
const smoothing = time.Second

// cpuQuotaInterval is how often the CPU quota is read again, because it can change.
const cpuQuotaInterval = 10 * time.Second

// measure takes the current counters and returns the smoothed load.
func (m *meter) measure(now time.Time, cpu time.Duration, requests uint64, inflight int) roster.Load {
	m.load.Inflight = inflight
	if passed := now.Sub(m.at); !m.at.IsZero() && passed > 0 {
		weight := 1 - math.Exp(-passed.Seconds()/smoothing.Seconds())
		if now.Sub(m.quotaRead) >= cpuQuotaInterval {
			m.cpus = machine.CPUQuota(os.DirFS("/"))
			m.quotaRead = now
		}
		m.used = (cpu - m.cpu).Seconds() / passed.Seconds() / m.cpus
		m.load.CPU += weight * (m.used - m.load.CPU)
		m.load.RequestsPerSecond += weight * (float64(requests-m.requests)/passed.Seconds() - m.load.RequestsPerSecond)
	}
	if now.Sub(m.filesCounted) >= time.Second {
		m.load.Descriptors = machine.DescriptorUsage()
		m.filesCounted = now
	}
	m.at = now
	m.cpu = cpu
	m.requests = requests
	return m.load
}

// ReportLoad measures the load and reports changes with the periodic gossip rounds. The
// larger the mesh, the less often.
func (a *Manager) ReportLoad(ctx context.Context, differences *drift.Watch) {
	var m meter
	var o overload
	var pace reportPace
	var compared *members.Snapshot
	loop.Every(ctx, 200*time.Millisecond, func(now time.Time) {
		l := a.plane.Load()
		load := m.measure(now, a.self.CPUTime(), l.Requests, l.Inflight)
		a.report.load.Store(&load)
		a.shed(&o, o.observe(now, m.used, a.self.Live.Load().ShedCPU, l.Arrived))
		if current := a.members.Snapshot(); current != compared {
			differences.Update(now, current.Served)
			compared = current
		}
		nodes := len(a.members.Roster.Nodes())
		if pace.isDue(now, a.report.isOutdated(), nodes, a.members.IsLarge(nodes) && a.report.differsLittle()) {
			a.report.update()
		}
	})
}

// reportPace decides when a node sends its report again.
type reportPace struct {
	sent     time.Time
	accurate time.Time // the last time at which the sent report was up to date
}

// isDue reports whether to send the report now. Each goes to all nodes, so one that can wait is sent only once it has been
// outdated for ten pauses: else a few requests at each of many nodes would keep gossip full.
func (p *reportPace) isDue(now time.Time, outdated bool, nodes int, canWait bool) bool {
	pause := max(time.Second, time.Duration(nodes)*50*time.Millisecond)
	hasWaited := !canWait || now.Sub(p.accurate) >= 10*pause
	due := outdated && now.Sub(p.sent) >= pause && hasWaited
	if due {
		p.sent = now
	}
	if due || !outdated {
		p.accurate = now
	}
	return due
}

// differsLittle reports whether two loads differ in no more than some dozen requests.
func differsLittle(sent, now roster.Load) bool {
	const few = 50
	near := math.Abs(sent.RequestsPerSecond-now.RequestsPerSecond) <= few &&
		math.Abs(float64(sent.Inflight-now.Inflight)) <= few
	sent.RequestsPerSecond = now.RequestsPerSecond
	sent.Inflight = now.Inflight
	return near && !worthSending(sent, now)
}

// worthSending reports whether a load differs enough from the last reported one. This keeps
// the traffic of an idle mesh low.
func worthSending(sent, now roster.Load) bool {
	differs := func(a, b, slack float64) bool { return math.Abs(a-b) > slack+0.25*max(a, b) }
	return math.Abs(sent.CPU-now.CPU) > 0.05 || math.Abs(sent.Descriptors-now.Descriptors) > 0.05 ||
		differs(float64(sent.Inflight), float64(now.Inflight), 8) ||
		differs(sent.RequestsPerSecond, now.RequestsPerSecond, 5)
}
