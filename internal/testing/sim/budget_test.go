package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const (
	tokenBudget    = 30_000 // a day
	reservedTokens = 1001   // for a request without a body
	mostTokens     = 2500   // that one response uses
)

// budgetRule checks that a limit of tokens admits as much as docs/token-limits.md says. A new user begins every ten
// seconds, and the earlier users keep trying.
func budgetRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "model", "10.2.0.99")
	limit := routetable.Limit{Name: "budget", Rate: per(tokenBudget, 24*time.Hour), Key: []string{"header:x-user"}, Cost: "llm_tokens"}
	addLimit(&spec, limit, "model")
	b := &budgets{tr: tr, calls: map[int][]*modelCall{}}
	return rule{objects: spec, start: func() {
		serve(serveModel)
		b.start(r)
	}}
}

// serveModel takes as long and uses as many tokens as the request says.
func serveModel(w http.ResponseWriter, req *http.Request) {
	hold, _ := time.ParseDuration(req.Header.Get("X-Hold"))
	time.Sleep(hold)
	w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(w, `{"usage":{"prompt_tokens":0,"completion_tokens":%s}}`, req.Header.Get("X-Tokens"))
}

// budgets are the users of the limit.
type budgets struct {
	tr    *traffic
	began time.Time

	mu    sync.Mutex // guards calls and their results
	calls map[int][]*modelCall
}

// A modelCall is a request that uses some tokens if it is admitted.
type modelCall struct {
	tokens int
	result *exchange // nil while it is in progress
}

func (b *budgets) start(r *rand.Rand) {
	b.began = time.Now()
	b.tr.repeat(r, 200*time.Millisecond, func(r *rand.Rand) {
		user := int(time.Since(b.began) / (10 * time.Second))
		if r.IntN(3) == 0 {
			user = r.IntN(user + 1)
		}
		node, ok := b.tr.servingNode(r)
		if !ok {
			return
		}
		call := &modelCall{tokens: 1 + r.IntN(mostTokens)}
		headers := []string{"X-User: " + strconv.Itoa(user), "X-Tokens: " + strconv.Itoa(call.tokens), fmt.Sprintf("X-Hold: %dms", r.IntN(1500))}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.calls[user] = append(b.calls[user], call)
		b.tr.clients.Go(func() {
			b.judge(user, call, b.tr.send(request{node: node, method: http.MethodPost, path: "/budget", headers: headers}))
		})
	})
}

// settlingTime is how long the difference from a reservation may take to reach the home node.
const settlingTime = time.Second

func (b *budgets) judge(user int, call *modelCall, x *exchange) {
	b.mu.Lock()
	defer b.mu.Unlock()
	call.result = x
	least, most := b.charged(user, call)
	began := b.began.Add(time.Duration(user) * 10 * time.Second)
	allowed := tokenBudget + int(tokenBudget*x.ended.Sub(began).Hours()/24) + 1
	isHealthy := b.tr.wasHealthy(began, x.ended)
	if !isHealthy {
		allowed *= 2                                                     // a crash may lose the last counts, and nodes without an answer take their shares
		allowed += len(b.tr.shape.nodes) * (mostTokens - reservedTokens) // the last requests of each count cost more than they reserved
		allowed += b.lostInFurtherCrashes(user, began, x.ended)
	}
	switch {
	case x.status == http.StatusOK && least+reservedTokens > allowed:
		b.tr.broken(noExcess, x, "at least %d tokens were used or reserved before, and the limit allows %d", least, allowed)
	case b.tr.waitedForSlowMove(x):
	case x.status == http.StatusTooManyRequests && isHealthy && most < tokenBudget*4/5 && b.tr.servedThroughout(x):
		b.tr.broken(noFalseRejection, x, "at most %d of %d tokens were used or reserved", most, tokenBudget)
	}
}

// recordTime is how long the use of a long quota may be known only to the node that keeps the count.
const recordTime = 10*time.Second + settlingTime

// lostInFurtherCrashes returns the tokens that a user has used just before each crash in a period, except the first.
func (b *budgets) lostInFurtherCrashes(user int, from, to time.Time) (tokens int) {
	crashes := b.tr.model.crashes(from, to)
	for _, crashedAt := range crashes[min(1, len(crashes)):] {
		for _, call := range b.calls[user] {
			if x := call.result; x != nil && x.status == http.StatusOK && x.began.Before(crashedAt) && x.ended.After(crashedAt.Add(-recordTime)) {
				tokens += call.tokens
			}
		}
	}
	return tokens
}

// charged returns the bounds of what the user's other calls had been charged when the gateway decided on a call.
func (b *budgets) charged(user int, call *modelCall) (least, most int) {
	decided := call.result.began
	for _, other := range b.calls[user] {
		switch x := other.result; {
		case other == call, x != nil && x.status == http.StatusTooManyRequests:
		case x == nil || x.status != http.StatusOK:
			most += max(other.tokens, reservedTokens)
		case x.ended.Add(settlingTime).Before(decided):
			least += other.tokens
			most += other.tokens
		default:
			most += max(other.tokens, reservedTokens)
			if x.began.Add(settlingTime).Before(decided) {
				least += min(other.tokens, reservedTokens)
			}
		}
	}
	return least, most
}
