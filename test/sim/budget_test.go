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
	tokenBudget    = 30_000 // a day, or a month in every other scenario
	modelRequest   = `{"max_tokens":2500}`
	neededTokens   = 1005 // must be left for that request
	reservedTokens = 2505 // by that request
	mostTokens     = 2500 // that one response uses

	budgetExcess    = "no excess: tokens"
	budgetRejection = "no false rejection: tokens"
)

// budgetRule checks that a limit of tokens admits as much as docs/token-limits.md says. A new user begins every ten
// seconds, and the earlier users keep trying.
func budgetRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "model", "10.2.0.99")
	limit := routetable.Limit{Name: "budget", Rate: per(tokenBudget, 24*time.Hour), Key: []string{"header:x-user"}, Cost: "llm_tokens"}
	if tr.scenario.seed%2 == 1 {
		limit.Rate.Per = routetable.Month
	}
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
		headers = append(headers, "Content-Length: "+strconv.Itoa(len(modelRequest)))
		b.mu.Lock()
		defer b.mu.Unlock()
		b.calls[user] = append(b.calls[user], call)
		b.tr.clients.Go(func() {
			b.judge(user, call, b.tr.send(request{node: node, method: http.MethodPost, path: "/budget", headers: headers, body: modelRequest}))
		})
	})
}

// settlingTime is how long the difference from a reservation may take to reach the home node.
const settlingTime = time.Second

func (b *budgets) judge(user int, call *modelCall, x *exchange) {
	b.mu.Lock()
	defer b.mu.Unlock()
	call.result = x
	began := b.began.Add(time.Duration(user) * 10 * time.Second)
	bound := b.tr.greedyBound(x.node, began, x.ended)
	least, most := b.charged(user, call, &bound)
	allowed := tokenBudget + int(tokenBudget*x.ended.Sub(began).Hours()/24) + 1
	if len(b.tr.model.outagesDuring(began, x.ended)) > 0 { // otherwise the home decides each reservation exactly
		allowed += int(bound.excess(tokenBudget, reservedTokens))
	}
	if b.tr.judges(budgetExcess, x.began, bound.excuse) && x.status == http.StatusOK && least+neededTokens > allowed {
		b.tr.broken(budgetExcess, x, "at least %d tokens were used or reserved before, and the limit allows %d", least, allowed)
	}
	if most >= tokenBudget*4/5 {
		return
	}
	mayLackRefunds := when(b.tr.outageExcuse(x.node, began, x.ended, 0) != "", "a fault may have lost refunds")
	if b.tr.judges(budgetRejection, x.began, b.tr.modestExcuse(x, 0), mayLackRefunds) && x.status == http.StatusTooManyRequests {
		b.tr.broken(budgetRejection, x, "at most %d of %d tokens were used or reserved", most, tokenBudget)
	}
}

// charged returns the bounds of what the user's other calls had been charged when the gateway decided on a call.
func (b *budgets) charged(user int, call *modelCall, bound *greedyBound) (least, most int) {
	decided := call.result.began
	for _, other := range b.calls[user] {
		x := other.result
		if other == call || (x != nil && x.status == http.StatusTooManyRequests) {
			continue
		}
		if x == nil || x.status != http.StatusOK {
			most += max(other.tokens, reservedTokens)
			continue
		}
		isSettled := x.ended.Add(settlingTime).Before(decided)
		if isSettled {
			most += other.tokens
		} else {
			most += max(other.tokens, reservedTokens)
		}
		switch {
		case !bound.counts(x.node, x.ended), bound.mayBeUnreported(x.began, x.ended):
		case isSettled && (len(bound.events) == 0 || x.ended.Before(bound.events[0].at)):
			least += other.tokens
		case x.began.Add(settlingTime).Before(decided): // it has reserved more, and may have been settled
			least += other.tokens
		}
	}
	return least, most
}
