// Package publish writes plans to a mesh, through the admin API of the host's node.
//
// Endpoint sets and routes have separate loops, in sets.go and routes.go. A change of the routes waits for the checks of
// all nodes, and must not delay the removal of an address.
package publish

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// Publisher keeps a mesh in line with the latest plan. It writes nothing before the first plan.
type Publisher struct {
	client   *api.Client
	source   string
	lifetime time.Duration
	log      zerolog.Logger

	// A plan goes to the route loop only after its sets are written. A new route would otherwise begin without endpoints.
	sets, routes inbox
}

// inbox has the latest plan for a loop.
type inbox struct {
	plan atomic.Pointer[plan.Plan]
	wake chan struct{}
}

func (i *inbox) put(next *plan.Plan) {
	if i.plan.Swap(next) != next {
		loop.Wake(i.wake)
	}
}

// New returns a Publisher whose endpoint sets have the given lifetime. source is the name of the client's token.
func New(client *api.Client, source string, lifetime time.Duration, log zerolog.Logger) *Publisher {
	return &Publisher{
		client:   client,
		source:   source,
		lifetime: lifetime,
		log:      log,
		sets:     inbox{wake: make(chan struct{}, 1)},
		routes:   inbox{wake: make(chan struct{}, 1)},
	}
}

// Set replaces the plan, which must not be modified afterwards. It does not block.
func (p *Publisher) Set(next *plan.Plan) { p.sets.put(next) }

// Run writes until ctx ends. The routes then stay in the mesh, and the endpoint sets expire.
func (p *Publisher) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() {
		p.repeat(ctx, "endpoint sets", &p.sets, min(time.Second, p.lifetime/4), newSetWriter(p).write)
	})
	running.Go(func() { p.repeat(ctx, "routes", &p.routes, compareEvery, newRouteWriter(p).write) })
	running.Wait()
}

// repeat calls write for each new plan, and at least once in each interval. It logs each error and note when it appears.
func (p *Publisher) repeat(
	ctx context.Context,
	what string,
	in *inbox,
	interval time.Duration,
	write func(context.Context, *plan.Plan) ([]plan.Note, error),
) {
	// The timeout ends the wait for a node that accepts connections but does not respond.
	const timeout = 30 * time.Second
	var logged map[plan.Note]bool
	failure := ""
	for pause := interval; ; {
		select {
		case <-in.wake:
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		current := in.plan.Load()
		if current == nil {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, timeout)
		notes, err := write(attempt, current)
		cancel()
		if err != nil {
			if err.Error() != failure && ctx.Err() == nil {
				p.log.Error().Err(err).Msgf("could not write the %s; trying again", what)
			}
			failure = err.Error()
			pause = interval / 4
			continue
		}
		if failure != "" {
			p.log.Info().Msgf("the %s are up to date again", what)
		}
		failure = ""
		pause = interval
		logged = p.logNew(notes, logged)
	}
}

func (p *Publisher) logNew(notes []plan.Note, logged map[plan.Note]bool) map[plan.Note]bool {
	current := map[plan.Note]bool{}
	for _, n := range notes {
		level := zerolog.WarnLevel
		if n.IsFault {
			level = zerolog.ErrorLevel
		}
		if !logged[n] && !current[n] {
			p.log.WithLevel(level).Str("container", n.Container).Str("label", n.Label).Msg(n.Text)
		}
		current[n] = true
	}
	return current
}

// refusals returns a note for each object that the mesh has refused. refused has the reasons by KIND/NAME.
func refusals(current *plan.Plan, refused map[string]string) (notes []plan.Note) {
	for id, reason := range refused {
		note := current.Origins[id]
		note.Text = "the mesh refuses " + id + ", so the service is not served: " + reason
		note.IsFault = true
		notes = append(notes, note)
	}
	return notes
}
