package traffic

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/settings"
)

// EventsService is called by other nodes: it takes an eventsQuery and returns the recent log
// events of this node as []api.Event.
const EventsService = "events"

type eventsQuery struct {
	Last int `json:"last"` // number of events
}

const (
	// maxEvents limits the events of one node, and also the result for the whole mesh.
	maxEvents = 200
	// collectsEvents is how many events are requested from all nodes together.
	collectsEvents = 2000
	// minEvents is the smallest number of events that is requested from each node.
	minEvents = 10
)

// EventLog lists the recent log events of the nodes.
type EventLog struct {
	Node          settings.Identity
	Lines         *telemetry.Lines // nil if this node keeps no lines
	Members       func() int
	CallSupported calls.Caller
}

// Events returns the recent log events of this node or of the whole mesh, the newest first.
func (l EventLog) Events(ctx context.Context, mesh bool) api.Events {
	all := api.Events{Events: []api.Event{}, Unanswered: []api.Unanswered{}}
	if mesh {
		var byNode [][]api.Event
		byNode, all.Unanswered = calls.Values[[]api.Event](l.CallSupported(ctx, EventsService, l.eventsQuery()))
		all.Events = append(all.Events, slices.Concat(byNode...)...)
	} else {
		all.Events = append(all.Events, l.recentEvents(maxEvents)...)
	}
	slices.SortStableFunc(all.Events, func(a, b api.Event) int { return b.Time.Compare(a.Time) })
	all.Events = all.Events[:min(len(all.Events), maxEvents)]
	return all
}

// eventsQuery asks each node for fewer events in a large mesh.
func (l EventLog) eventsQuery() []byte {
	query, err := json.Marshal(eventsQuery{max(minEvents, collectsEvents/max(1, l.Members()))})
	if err != nil {
		panic(err) // cannot happen
	}
	return query
}

// Serve answers a call of EventsService.
func (l EventLog) Serve(request []byte) ([]byte, error) {
	var q eventsQuery
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	return json.Marshal(l.recentEvents(q.Last))
}

func (l EventLog) recentEvents(last int) []api.Event {
	if l.Lines == nil {
		return nil
	}
	var all []api.Event
	for _, line := range l.Lines.Last(max(0, min(last, maxEvents))) {
		if e, ok := eventOf(line); ok {
			e.Node = l.Node.Name
			e.Region = l.Node.Region
			all = append(all, e)
		}
	}
	return all
}

// eventOf parses a JSON log line.
func eventOf(line []byte) (e api.Event, ok bool) {
	if err := json.Unmarshal(line, &e.Fields); err != nil {
		return e, false
	}
	var at time.Time
	for name, into := range map[string]any{zerolog.TimestampFieldName: &at, zerolog.LevelFieldName: &e.Level, zerolog.MessageFieldName: &e.Message} {
		if err := json.Unmarshal(e.Fields[name], into); err != nil {
			return e, false
		}
	}
	e.Time = at.UTC()
	for _, known := range []string{zerolog.TimestampFieldName, zerolog.LevelFieldName, zerolog.MessageFieldName, "node", "region"} {
		delete(e.Fields, known)
	}
	return e, true
}
