package limits

import (
	"iter"
	"math"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// A listedKey is a key of a limit as the admin API shows it.
type listedKey struct {
	api.LimitKey

	limit string
	key   quota.Key
}

// keysOf yields all keys of an engine that this node uses or is the home of.
func (l *Limiter) keysOf(e *quota.Engine) iter.Seq[listedKey] {
	return func(yield func(listedKey) bool) {
		now := l.now()
		isHome := map[quota.Key]bool{}
		for h := range e.Homes(now) {
			isHome[h.Key] = true
			s, isInUse := e.Status(now, h.Key)
			if !isInUse { // only other nodes use it
				s = quota.KeyStatus{Key: h.Key, Limit: h.Limit, Mode: "normal"}
			}
			k := l.describe(s)
			l.describeHome(&k, h)
			if !yield(listedKey{k, s.Limit.Name, s.Key}) {
				return
			}
		}
		for s := range e.Keys(now) {
			if !isHome[s.Key] && !yield(listedKey{l.describe(s), s.Limit.Name, s.Key}) {
				return
			}
		}
	}
}

// Used returns how much of its burst a key has used. Unless this node is the key's home, the amount can be about ten
// seconds old. A monthly quota of the whole mesh goes by the ledger, so it leaves out open requests.
func (l *Limiter) Used(limit *quota.Limit, k quota.Key) int64 {
	if billing.IsCounted(limit) {
		return l.state.books.UsedNow(k)
	}
	return int64(math.Round(l.engineOf(limit).Used(l.now(), l.state.now(), limit, k)))
}

// Remembered returns of how many keys the usage of long quotas is kept, and of how many it can be. Both
// are the same for a day after there was no room for all.
func (l *Limiter) Remembered() (keys, most int) {
	counted, trimmedAt := l.state.books.Size()
	if l.state.now().Sub(trimmedAt) < 24*time.Hour {
		return books.MaxKeys, books.MaxKeys
	}
	keys, most = l.rememberedInRecords()
	if float64(counted)/books.MaxKeys > float64(keys)/float64(most) && keys < most {
		return min(counted, books.MaxKeys-1), books.MaxKeys
	}
	return keys, most
}

func (l *Limiter) rememberedInRecords() (keys, most int) {
	if full := l.state.keeping.full.Load(); full != nil && l.state.now().Sub(*full) < 24*time.Hour {
		return maxRecords, maxRecords
	}
	keys, _ = l.state.Size()
	if keys < maxRecords/2 { // neither kind is near its bound, so they need not be told apart
		return keys, maxRecords
	}
	counts := l.state.countRecords()
	if float64(counts.monthly)/maxMonthlyRecords > float64(counts.other)/maxRecords {
		return min(counts.monthly, maxMonthlyRecords-1), maxMonthlyRecords
	}
	return min(counts.other, maxRecords-1), maxRecords
}

// ShortOf reports whether the node has run out of its traffic budget, or of room for keys, within the last period.
func (l *Limiter) ShortOf(period time.Duration) (traffic, keys bool) {
	s := l.Stats()
	return s.TrafficShortage.Within(l.now(), period), s.KeyShortage.Within(l.now(), period)
}

// Dropped returns how many datagrams of other nodes were dropped because the Limiter could not keep up with them.
func (l *Limiter) Dropped() uint64 { return l.dropped.Load() }

func (l *Limiter) describe(s quota.KeyStatus) api.LimitKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := api.LimitKey{
		Key:      hexKey(s.Key),
		Of:       l.names[s.Key],
		Kind:     "rate",
		Home:     l.nodes[s.Home],
		Mode:     s.Mode,
		Why:      modeReason(s.Mode),
		Lease:    s.Rate,
		Leased:   s.Leased,
		Demand:   s.Demand,
		Rate:     s.Measured,
		Admitted: s.Admitted,
		Waiting:  s.Waiting,
		Used:     int64(math.Round(s.Used)),
	}
	if s.Limit.Slots > 0 {
		k.Kind = "concurrency"
	}
	if s.Limit.Regional {
		k.Region = l.region
	}
	return k
}

func (l *Limiter) describeHome(k *api.LimitKey, h quota.HomeStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k.Home = l.nodes[l.self]
	k.Pool = new(h.Pool)
	k.Used = max(k.Used, int64(math.Round(h.Used))) // the pool lacks the latest requests that went by the ledger
	for _, u := range h.Users {
		k.Users = append(k.Users, api.LimitUser{
			Node:   l.nodes[u.Node],
			Demand: u.Demand,
			Lease:  u.Rate,
			AgeMS:  float64(u.Age) / float64(time.Millisecond),
			Silent: u.Silent,
		})
	}
}

func modeReason(mode string) string {
	switch mode {
	case "waiting":
		return "requests wait for the home node of the key"
	case "partitioned":
		return "some nodes are unreachable; the others use only their part of the limit"
	case "isolated":
		return "the home node does not answer, or less than half of the nodes are reachable"
	}
	return ""
}
