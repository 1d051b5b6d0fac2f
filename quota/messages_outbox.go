package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// urgency is the order in which reports are sent when the byte budget is short.
type urgency int

const (
	reportWaiting  urgency = iota // reports of keys at which requests wait
	reportRelease                 // releases
	reportStarving                // reports of keys that denied requests
	routine                       // all other reports
	urgencies
)

// MaxDatagram is the largest size of a datagram in bytes.
const MaxDatagram = wire.MaxDatagram

// packetCost is what IP, UDP and the mesh's framing add to a datagram, in bytes.
const packetCost = 28 + 2

// A Datagram is to be sent to one node; it may be lost. Data is valid until the next Poll
// with the same Output.
type Datagram struct {
	To   NodeID
	Data []byte
}

// outbox has the queued messages and writes them into datagrams, one or more per node.
// Reports are made when they are sent, so that a delayed one is up to date.
// Engine.loopMu guards it.
type outbox struct {
	reports    [urgencies][]*entry
	grantOrder []recipient
	grants     map[recipient]wire.Grant // the newest answer for each
	recalls    []recipient
	handovers  []pendingHandover
	inquiries  []pendingInquiry
	farewells  []peers.ID // nodes that are to get LEAVING
	farewell   wire.Leaving
	calls      []pendingCall
	answers    []pendingAnswer
	budget     bucket // bytes
	rate       float64
	// shortages records when the byte budget was exhausted.
	shortages     shortages
	flushedAt     time.Duration
	flushFloor    float64          // this flush ends when the budget falls below it
	reportsLead   bool             // in this flush, the reports of waiting requests go before the grants
	openDatagrams map[peers.ID]int // index of the datagram in Output that still has room
	queued        int              // messages in all queues
}

// recipient is the node and key that a reply is for.
type recipient struct {
	node peers.ID
	key  Key
}

type pendingCall struct {
	to peers.ID
	wire.Call
}

type pendingInquiry struct {
	to peers.ID
	wire.Inquiry
}

type pendingAnswer struct {
	to peers.ID
	wire.Answer
}

// maxReplies bounds each queue of replies. Nodes report again if an answer is dropped.
const maxReplies = 1 << 14

// queueGrant queues an answer. It replaces an older answer for the same recipient. All answers share one queue. A
// busy home would otherwise never answer some nodes, which would then take it for unreachable and use their shares.
func (o *outbox) queueGrant(a recipient, g wire.Grant) {
	_, waits := o.grants[a]
	if !waits && len(o.grantOrder) == maxReplies {
		return
	}
	o.grants[a] = g
	if !waits {
		o.grantOrder = append(o.grantOrder, a)
		o.queued++
	}
}

// hasRoomForCall reports whether a call or its answer can be sent without delay. Calls leave half of the
// byte budget to reports and leases, which need far fewer messages for the same requests.
func (o *outbox) hasRoomForCall(now time.Duration) bool {
	o.budget.fill(now, o.rate, o.rate/4)
	if o.budget.tokens < o.rate/8 {
		o.shortages.note(now)
		return false
	}
	return len(o.calls) < maxWaiters
}

func (o *outbox) queueCall(to peers.ID, c wire.Call) {
	o.calls = append(o.calls, pendingCall{to, c})
	o.queued++
}

func (o *outbox) queueAnswer(to peers.ID, a wire.Answer) {
	if len(o.answers) < maxReplies {
		o.answers = append(o.answers, pendingAnswer{to, a})
		o.queued++
	}
}

// writeCalls writes the queued answers and calls, as far as the byte budget allows.
func (o *outbox) writeCalls(out *Output, h wire.Header) {
	answers := 0
	calls := 0
	for ; answers < len(o.answers) && o.mayWrite(); answers++ {
		o.write(out, h, o.answers[answers].to, o.answers[answers].Append)
	}
	for ; calls < len(o.calls) && o.mayWrite(); calls++ {
		o.write(out, h, o.calls[calls].to, o.calls[calls].Append)
	}
	o.queued -= answers + calls
	o.answers = dropFirst(o.answers, answers)
	o.calls = dropFirst(o.calls, calls)
}

func (o *outbox) queueRecall(a recipient) {
	if len(o.recalls) < maxReplies {
		o.recalls = append(o.recalls, a)
		o.queued++
	}
}

func (o *outbox) queueHandovers(all ...pendingHandover) {
	all = all[:min(len(all), 2*maxHandovers-len(o.handovers))]
	o.handovers = append(o.handovers, all...)
	o.queued += len(all)
}

func (o *outbox) queueInquiry(to peers.ID, q wire.Inquiry) {
	if len(o.inquiries) < maxReplies {
		o.inquiries = append(o.inquiries, pendingInquiry{to, q})
		o.queued++
	}
}

func (o *outbox) queueFarewells(to []peers.ID) {
	o.farewells = append(o.farewells, to...)
	o.queued += len(to)
}

// writeMoves writes the messages about keys that change their home, as far as the byte budget allows.
func (o *outbox) writeMoves(out *Output, h wire.Header) {
	var inquiries, handovers int
	for ; inquiries < len(o.inquiries) && o.mayWrite(); inquiries++ {
		o.write(out, h, o.inquiries[inquiries].to, o.inquiries[inquiries].Append)
	}
	for ; handovers < len(o.handovers) && o.mayWrite(); handovers++ {
		o.write(out, h, o.handovers[handovers].to, o.handovers[handovers].Append)
	}
	for _, to := range o.farewells {
		farewell := o.farewell
		farewell.MayLackCounts = farewell.MayLackCounts || handovers < len(o.handovers) || out.hasFullDatagram(to)
		o.write(out, h, to, farewell.Append)
	}
	o.queued -= inquiries + handovers + len(o.farewells)
	o.inquiries = dropFirst(o.inquiries, inquiries)
	o.handovers = dropFirst(o.handovers, handovers)
	o.farewells = nil
}

// writeGrants writes the queued answers to reports, as far as the byte budget allows.
func (o *outbox) writeGrants(out *Output, h wire.Header) {
	n := 0
	for ; n < len(o.grantOrder) && o.mayWrite(); n++ {
		to := o.grantOrder[n]
		g := o.grants[to]
		delete(o.grants, to)
		o.write(out, h, to.node, g.Append)
	}
	o.queued -= n
	o.grantOrder = dropFirst(o.grantOrder, n)
}

// writeRecalls writes the queued recalls, as far as the byte budget allows.
func (o *outbox) writeRecalls(out *Output, h wire.Header) {
	n := 0
	for ; n < len(o.recalls) && o.mayWrite(); n++ {
		to := o.recalls[n]
		o.write(out, h, to.node, func(b []byte) []byte { return wire.AppendRecall(b, uint64(to.key)) })
	}
	o.queued -= n
	o.recalls = dropFirst(o.recalls, n)
}

// queueReport queues the next report of e, which is locked.
func (o *outbox) queueReport(e *entry) {
	if e.reportQueued {
		return
	}
	u := routine
	switch {
	case e.releaseDue:
		u = reportRelease
	case e.hasWaiters():
		u = reportWaiting
	case e.starving:
		u = reportStarving
	}
	e.reportQueued = true
	o.reports[u] = append(o.reports[u], e)
	o.queued++
}

// nextFlush is when the next flush can send something, or latest if nothing
// is queued.
func (o *outbox) nextFlush(now, latest time.Duration) time.Duration {
	if o.queued == 0 {
		return latest
	}
	at := o.flushedAt + coalesceFor
	if o.budget.tokens < 0 {
		at = max(at, o.budget.filledAt+fromSeconds(-o.budget.tokens/o.rate)+time.Millisecond)
	}
	return max(at, now)
}

// startFlush begins a flush. It returns false if nothing may be sent yet.
func (o *outbox) startFlush(now time.Duration) bool {
	if o.queued == 0 || now < o.flushedAt+coalesceFor {
		return false
	}
	o.budget.fill(now, o.rate, o.rate/4)
	o.flushedAt = now
	clear(o.openDatagrams)
	if o.budget.tokens < 0 {
		return false
	}
	o.flushFloor = max(0, o.budget.tokens-maxFlushBytes)
	o.reportsLead = !o.reportsLead // by turns, so that neither can starve the other
	return true
}

// maxFlushBytes spreads a backlog, such as the handovers of a node that leaves, over several flushes. It is a quarter
// of what a receiver's socket holds with the default limits of Linux.
const maxFlushBytes = 64 << 10

// mayWrite reports whether the current flush has room for another message.
func (o *outbox) mayWrite() bool { return o.budget.tokens >= o.flushFloor }

// write appends a message to the open datagram for to, or to a new one.
func (o *outbox) write(out *Output, h wire.Header, to peers.ID, write func([]byte) []byte) {
	i, ok := o.openDatagrams[to]
	if !ok || out.Datagrams[i].isFull() {
		i = out.next()
		out.Datagrams[i].To = NodeID(to)
		out.Datagrams[i].Data = h.Append(out.Datagrams[i].Data[:0])
		o.openDatagrams[to] = i
		o.budget.tokens -= wire.HeaderSize + packetCost
	}
	d := &out.Datagrams[i]
	before := len(d.Data)
	d.Data = write(d.Data)
	o.budget.tokens -= float64(len(d.Data) - before)
}

// Output is the result of Poll. It can be reused, which saves its buffers.
type Output struct {
	Datagrams []Datagram
	Resolved  []Resolved

	RecordsDue bool // DueRecords has records to send
}

func (o *Output) reset() {
	o.Datagrams = o.Datagrams[:0]
	o.Resolved = o.Resolved[:0]
}

func (d *Datagram) isFull() bool { return len(d.Data)+wire.MaxMessage > MaxDatagram }

// hasFullDatagram reports whether a further message to a node travels apart from some of the earlier messages.
func (o *Output) hasFullDatagram(to peers.ID) bool {
	return slices.ContainsFunc(o.Datagrams, func(d Datagram) bool { return d.To == NodeID(to) && d.isFull() })
}

// next returns the index of one more datagram, with a reused buffer if there is one.
func (o *Output) next() int {
	n := len(o.Datagrams)
	o.Datagrams = slices.Grow(o.Datagrams, 1)[:n+1]
	if o.Datagrams[n].Data == nil {
		o.Datagrams[n].Data = make([]byte, 0, MaxDatagram)
	}
	return n
}
