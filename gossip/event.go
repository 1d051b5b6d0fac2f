package gossip

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"
)

// eventQueue receives Serf's events. Serf holds locks while it calls it, so it only puts
// them into a queue.
type eventQueue membership

// HandleEvent implements agent.EventHandler.
func (q *eventQueue) HandleEvent(e serf.Event) {
	if !offer(q.events, e) {
		q.stats.dropped.Add(1)
	}
}

// refreshInterval is how often the member list is rebuilt although no status has changed. That notes when peers were
// last seen, and takes milliseconds in a large mesh.
const refreshInterval = 20 * time.Second

// A returning node joins as "leaving" if Serf still has the message of its last departure. Serf corrects that with the
// next message about the node, but sends no event. The statuses are therefore checked more often for a short time.
const (
	returnInterval = 20 * time.Millisecond
	returnTimeout  = 2 * time.Second
)

func hasJoinedAsLeaving(e serf.Event) bool {
	event, ok := e.(serf.MemberEvent)
	isLeaving := func(m serf.Member) bool { return m.Status == serf.StatusLeaving }
	return ok && event.Type == serf.EventMemberJoin && slices.ContainsFunc(event.Members, isLeaving)
}

// eventLoop processes Serf's events until ctx ends. It reads the member list once for a
// burst of events, and also looks at it every second: Serf sends no event when it marks a
// member as leaving or takes that back.
func (m *membership) eventLoop(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var refreshed, returned time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			s := m.serf.Load()
			isDue := now.Sub(refreshed) >= refreshInterval
			if s != nil && (isDue || !m.list.Load().hasStatusesOf(s.serf().Members())) {
				m.refresh(s)
				refreshed = now
			}
			if now.Sub(returned) >= returnTimeout {
				tick.Reset(time.Second)
			}
		case e := <-m.events:
			burst := []serf.Event{e}
			for range len(m.events) {
				burst = append(burst, <-m.events)
			}
			if s := m.serf.Load(); s != nil {
				m.refresh(s)
			}
			if slices.ContainsFunc(burst, hasJoinedAsLeaving) {
				returned = time.Now()
				tick.Reset(returnInterval)
			}
			for _, e := range burst {
				m.handleEvent(e)
			}
		}
	}
}

func (m *membership) handleEvent(e serf.Event) {
	switch e := e.(type) {
	case serf.MemberEvent:
		for _, sm := range e.Members {
			m.reportChange(sm, changeOf(e.Type))
		}
	case *serf.Query:
		answer, ok := m.cfg.Queries[e.Name]
		if !ok {
			return
		}
		if err := e.Respond(answer(e.Payload)); err != nil {
			m.log.Warn().Err(err).Str("query", e.Name).Msg("could not answer a Serf query")
		}
	}
}

func changeOf(t serf.EventType) Change {
	switch t {
	case serf.EventMemberJoin:
		return Joined
	case serf.EventMemberFailed:
		return Failed
	case serf.EventMemberLeave:
		return Left
	case serf.EventMemberReap:
		return Reaped
	default:
		return Updated
	}
}

// reportChange logs a change of a member and passes it to Config.OnChange.
func (m *membership) reportChange(sm serf.Member, change Change) {
	member, known := m.list.Load().byName[sm.Name]
	if !known {
		member = Member{Name: sm.Name, Region: regionOf(sm), Node: sm.Tags[tagRole] == role}
	}
	if member.Self || (change == Reaped && !m.confirmReap(member.Name)) {
		return
	}
	m.log.Info().
		Str("member", member.Name).
		Str("member_region", member.Region).
		Str("address", member.Addr).
		Msg("member " + string(change))
	if m.cfg.OnChange != nil {
		m.cfg.OnChange(member, change)
	}
}
