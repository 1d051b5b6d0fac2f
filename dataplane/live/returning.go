package live

import "time"

// returnTime is how long a gateway that has come back may still take healthy endpoints for unhealthy, if it was cut off
// from them too. The default health check needs about half of that time.
const returnTime = 10 * time.Second

// reachableSince records when each remote gateway of a region last became reachable.
type reachableSince map[string]time.Time

// next returns the record for the gateways that are reachable now.
func (r reachableSince) next(now time.Time, reachable []string) reachableSince {
	next := make(reachableSince, len(reachable))
	for _, name := range reachable {
		since, ok := r[name]
		if !ok {
			since = now
		}
		next[name] = since
	}
	return next
}

// backups returns the gateways that have just come back, and would move sessions and hash keys away from healthy
// endpoints. The result is empty if the other gateways have less than a third of the weight.
func (r reachableSince) backups(now time.Time, names []string, weights []int) (returning []string) {
	var total, settled int
	for i, name := range names {
		total += weights[i]
		if now.Sub(r[name]) < returnTime {
			returning = append(returning, name)
		} else {
			settled += weights[i]
		}
	}
	if 3*settled < total {
		return nil
	}
	return returning
}
