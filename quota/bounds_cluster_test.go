package quota_test

import (
	"cmp"
	"container/heap"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// cluster runs engines as package node/limits does, with imitations of gossip, of the monitor and of the disk. Unlike
// mesh, it jumps from event to event, so minutes of virtual time are cheap.
type cluster struct {
	now    time.Duration
	events eventQueue
	rng    *rand.Rand
	far    time.Duration // one way between the most distant regions
	limits []*quota.Limit
	nodes  []*process
	out    quota.Output
	counts []count                    // of monthly quotas, at all nodes
	raised map[quota.Key]*quota.Limit // the limits of the keys that have an extra amount

	unedited     []*quota.Limit // configure adds these to the limits
	responseTime time.Duration  // a monthly quota counts a request after this time

	spansContinents bool // the members name their regions, which are as far apart as betweenContinents says
}

// process is one run of a node.
type process struct {
	index       int
	incarnation uint32
	engine      *quota.Engine
	side        int // of a partition
	isRunning   bool
	isServing   bool
	isPaused    bool
	isLost      bool // its address does not even refuse connections

	backlog   []func() // what has happened during a pause
	pollAt    time.Duration
	gossip    map[int]quota.Member
	members   []quota.Member // as the engine knows them
	cutSince  map[int]time.Duration
	disk      []quota.Record
	ledger    *fakeLedger
	reserved  map[quota.Key][]int64 // the open reservations
	nextPush  time.Duration
	isPushDue bool
	fetchedAt time.Duration // no record of another node arrives earlier
	waiting   map[quota.Ticket]func(allowed bool)

	lastResolved quota.Decision // of the last request that has waited
}

type event struct {
	at  time.Duration
	seq int
	do  func()
}

type eventQueue struct {
	all []*event
	seq int
}

func (q *eventQueue) Len() int      { return len(q.all) }
func (q *eventQueue) Swap(i, j int) { q.all[i], q.all[j] = q.all[j], q.all[i] }
func (q *eventQueue) Push(x any)    { q.all = append(q.all, x.(*event)) }

func (q *eventQueue) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q.all[i].at, q.all[j].at), q.all[i].seq-q.all[j].seq) < 0
}

func (q *eventQueue) Pop() any {
	last := q.all[len(q.all)-1]
	q.all = q.all[:len(q.all)-1]
	return last
}

func (c *cluster) after(d time.Duration, do func()) {
	c.events.seq++
	heap.Push(&c.events, &event{c.now + d, c.events.seq, do})
}

func (c *cluster) run(d time.Duration) {
	end := c.now + d
	for c.events.Len() > 0 && c.events.all[0].at <= end {
		next := heap.Pop(&c.events).(*event)
		c.now = next.at
		next.do()
	}
	c.now = end
}

func (c *cluster) upTo(d time.Duration) time.Duration { return time.Duration(c.rng.Int64N(int64(d))) }

func (c *cluster) wallTime() time.Time { return time.Unix(1e9, 0).Add(c.now) }

// at runs do in a process after d, or when the process continues after a pause.
func (c *cluster) at(p *process, d time.Duration, do func()) {
	c.after(d, func() {
		if p.isPaused {
			p.backlog = append(p.backlog, do)
		} else if p.isRunning {
			do()
		}
	})
}

func (c *cluster) every(p *process, d time.Duration, do func()) {
	c.at(p, d, func() {
		do()
		c.every(p, d, do)
	})
}

// distance puts the nodes into three regions.
func (c *cluster) distance(a, b *process) time.Duration {
	switch {
	case a.index%3 == b.index%3:
		return ms / 2
	case c.spansContinents:
		return betweenContinents(a.index, b.index)
	default:
		return c.far
	}
}

func (c *cluster) longestRoundTrip() (longest time.Duration) {
	for _, a := range c.nodes {
		for _, b := range c.nodes {
			longest = max(longest, 2*c.distance(a, b))
		}
	}
	return longest
}

func (c *cluster) others(p *process) []*process {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(o *process) bool { return o == p || !o.isRunning })
}

func (c *cluster) wake(p *process, at time.Duration) {
	if p.pollAt >= 0 && p.pollAt <= at {
		return
	}
	p.pollAt = at
	c.at(p, at-c.now, func() {
		if p.pollAt == at {
			p.pollAt = -1
			c.poll(p)
		}
	})
}

// poll loses one datagram in a hundred.
func (c *cluster) poll(p *process) {
	next := p.engine.Poll(c.now, &c.out)
	for _, d := range c.out.Datagrams {
		to := c.nodes[d.To-1]
		if to.side != p.side || c.rng.IntN(100) == 0 {
			continue
		}
		data := slices.Clone(d.Data)
		c.at(to, c.distance(p, to)+c.upTo(ms/2), func() {
			_ = to.engine.Receive(c.now, data) // the engines write valid datagrams, as other tests check
			c.wake(to, c.now)
		})
	}
	for _, r := range c.out.Resolved {
		done := p.waiting[r.Ticket]
		delete(p.waiting, r.Ticket)
		p.lastResolved = r.Decision
		c.after(0, func() { done(r.Decision.Verdict == quota.Allow) })
	}
	c.pushDueRecords(p)
	c.wake(p, max(next, c.now+ms/20))
}

// pushDueRecords sends early records at most twice a second.
func (c *cluster) pushDueRecords(p *process) {
	if !c.out.RecordsDue || p.isPushDue {
		return
	}
	p.isPushDue = true
	c.at(p, max(0, p.nextPush-c.now), func() {
		p.isPushDue = false
		p.nextPush = c.now + 500*ms
		c.sendRecords(p, p.engine.DueRecords(c.now, c.wallTime(), nil))
	})
}

// syncRecords saves all records, and sends them to the other nodes.
func (c *cluster) syncRecords(p *process) {
	p.engine.NewRecords(c.now, c.wallTime(), 0, 1, nil)
	p.disk = p.engine.Records([]quota.Record{})
	c.sendRecords(p, p.disk)
}

func (c *cluster) sendRecords(p *process, records []quota.Record) {
	slices.SortFunc(records, func(a, b quota.Record) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Home, b.Home)) })
	for _, to := range c.others(p) {
		if to.side != p.side {
			continue
		}
		c.at(to, max(0, to.fetchedAt-c.now)+c.distance(p, to)+c.upTo(20*ms), func() {
			for _, r := range records {
				to.engine.MergeRecord(c.now, c.wallTime(), r)
			}
		})
	}
}

// reviewMembers gives an engine the members that gossip lists, with the states that probes would find.
func (c *cluster) reviewMembers(p *process) {
	silent := p.engine.Silent()
	probesAll := len(p.cutSince) > 0
	var all []quota.Member
	for _, i := range slices.Sorted(maps.Keys(p.gossip)) {
		m, other := p.gossip[i], c.nodes[i]
		isMissing := m.State == quota.Failed || (m.State == quota.Alive && slices.Contains(silent, m.ID))
		switch {
		case other.side == p.side && !other.isLost:
			delete(p.cutSince, i)
			if isMissing && !other.isRunning {
				m.State = quota.Failed
				m.Refused = true
			}
		case m.State == quota.Alive && (isMissing || probesAll):
			p.cutSince[i] = cmp.Or(p.cutSince[i], c.now)
			if c.now-p.cutSince[i] >= 2*time.Second {
				m.State = quota.Suspect
			}
		}
		all = append(all, m)
	}
	if !slices.Equal(all, p.members) {
		p.members = all
		p.engine.SetMembers(c.now, all)
		c.wake(p, c.now)
	}
}

func (c *cluster) member(p *process, state quota.MemberState) quota.Member {
	m := quota.Member{ID: quota.NodeID(p.index + 1), Incarnation: p.incarnation, State: state}
	if c.spansContinents {
		m.Region = continentOf(p.index)
	}
	return m
}

// tell lets gossip inform p of the state of another process after d.
func (c *cluster) tell(p, of *process, state quota.MemberState, d time.Duration) {
	c.at(p, d, func() {
		if p.gossip[of.index].Incarnation > of.incarnation {
			return
		}
		p.gossip[of.index] = c.member(of, state)
		c.reviewMembers(p)
		if state == quota.Alive {
			c.syncRecords(p)
		}
	})
}

// announce informs all other nodes of the state of p, between earliest and latest from now.
func (c *cluster) announce(p *process, state quota.MemberState, earliest, latest time.Duration) {
	for _, other := range c.others(p) {
		c.tell(other, p, state, earliest+c.upTo(latest-earliest))
	}
}

// start starts node i from its disk. The index after the last adds a node.
func (c *cluster) start(i int) { c.join(c.startAlone(i)) }

// startAlone is like start, but the process does not meet the other nodes.
func (c *cluster) startAlone(i int) *process {
	if i == len(c.nodes) {
		c.nodes = append(c.nodes, &process{})
	}
	p := &process{
		index: i, incarnation: c.nodes[i].incarnation + 1, disk: c.nodes[i].disk, isRunning: true, pollAt: -1,
		gossip: map[int]quota.Member{}, cutSince: map[int]time.Duration{}, waiting: map[quota.Ticket]func(bool){},
	}
	c.nodes[i] = p
	if c.spansContinents {
		p.gossip[i] = c.member(p, quota.Alive) // the engine learns its own region from the members
	}
	p.engine = quota.New(c.now, quota.Config{Self: quota.NodeID(i + 1), Incarnation: p.incarnation, Shards: 4})
	p.reserved = map[quota.Key][]int64{}
	p.ledger = &fakeLedger{cluster: c, used: map[quota.Key]int64{}}
	if p.disk != nil {
		p.ledger.exchange(p, 0)
	}
	p.engine.UseLedger(p.ledger)
	p.engine.Configure(c.now, slices.Concat(c.limits, c.unedited))
	p.engine.NewRecords(c.now, c.wallTime(), 0, 1, nil)
	for _, r := range p.disk {
		p.engine.MergeRecord(c.now, c.wallTime(), r)
	}
	return p
}

func (c *cluster) join(p *process) {
	joined := c.upTo(50 * ms)
	for _, other := range c.others(p) {
		c.tell(p, other, quota.Alive, joined)
	}
	c.announce(p, quota.Alive, joined+c.far, joined+c.far+300*ms)
	c.wake(p, c.now)
	c.at(p, 500*ms, func() { p.isServing = true })
	c.every(p, 250*ms, func() { c.reviewMembers(p) })
	c.at(p, 400*ms, func() { p.ledger.exchange(p, 0) })
	c.every(p, time.Second, func() { p.ledger.exchange(p, 2*time.Second) })
	c.every(p, 10*time.Second, func() { c.syncRecords(p) })
}

// stop lets a process leave in good order, and returns when it has exited.
func (c *cluster) stop(p *process) {
	p.isServing = false
	p.engine.Retire(c.now)
	c.wake(p, c.now)
	c.announce(p, quota.Left, c.far, c.far+400*ms)
	c.run(3 * time.Second)
	p.engine.Leave(c.now)
	c.wake(p, c.now)
	c.run(100 * ms)
	c.syncRecords(p)
	c.exit(p)
}

func (c *cluster) exit(p *process) {
	p.isRunning = false
	p.isServing = false
	for _, ticket := range slices.Sorted(maps.Keys(p.waiting)) {
		p.waiting[ticket](false)
	}
}

// pause freezes a process for d. Its datagrams wait in the socket meanwhile.
func (c *cluster) pause(p *process, d time.Duration) {
	from := c.now
	p.isPaused = true
	c.run(d)
	p.isPaused = false
	p.engine.ExcusePause(from, c.now)
	for _, do := range p.backlog {
		c.after(0, do)
	}
	p.backlog = nil
}

// configure gives all nodes new limits within a moment.
func (c *cluster) configure(limits []*quota.Limit) {
	c.limits = limits
	for _, p := range c.nodes {
		p.engine.Configure(c.now, slices.Concat(limits, c.unedited))
		c.wake(p, c.now)
	}
}

// anyNode returns a node to which a load balancer would send a request.
func (c *cluster) anyNode() *process {
	for {
		if p := c.nodes[c.rng.IntN(len(c.nodes))]; p.isServing && !p.isPaused {
			return p
		}
	}
}

func (c *cluster) take(p *process, a quota.Cost, answer func(allowed bool)) {
	done := func(allowed bool) {
		if a.Limit.Monthly && (allowed || a.Charge == quota.ChargeCallAlways) {
			c.countAtResponse(p, a)
		}
		answer(allowed)
	}
	d := p.engine.Take(c.now, []quota.Cost{a})
	if d.Flush {
		c.wake(p, c.now)
	}
	if d.Verdict == quota.Wait {
		p.waiting[d.Ticket] = done
		return
	}
	done(d.Verdict == quota.Allow)
}

func (c *cluster) countAtResponse(p *process, a quota.Cost) {
	if c.responseTime == 0 {
		c.count(p, a)
		return
	}
	c.at(p, c.responseTime, func() { c.count(p, a) })
}
