package main

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/printable"
)

const (
	followInterval = time.Second
	followOverlap  = 4 * time.Second // longer than a node waits for the other nodes
	followCatchUp  = time.Minute     // how far back the requests of a node that was silent are fetched
)

// requestFeed prints each request once, although consecutive lists overlap.
type requestFeed struct {
	out, notices io.Writer
	asJSON       bool
	hasHeading   bool

	seen   map[requestKey]time.Time // when each request was last listed
	oldest time.Time                // the end of the oldest request of the first list, if that list was cut off
	silent []string                 // the nodes that did not respond to the last call

	asked    time.Time // the start of the last successful call
	complete time.Time // the start of the last call to which all nodes responded, or of the first call
}

// requestKey identifies a request. Clients can use an ID more than once.
type requestKey struct {
	node, id string
	start    int64
}

// follow prints the matching requests until ctx ends. Only an error of the first call ends it earlier.
func (feed *requestFeed) follow(ctx context.Context, client *api.Client, f api.RequestFilter) error {
	asked := time.Now()
	list, err := client.Requests(ctx, f, true)
	if err != nil {
		return err
	}
	feed.asked = asked
	feed.complete = asked
	printHorizons(feed.notices, list.Nodes)
	if list.More {
		feed.oldest = requestEnd(list.Requests[len(list.Requests)-1])
	}
	earliest := asked.Add(-f.Since)
	hasEarliest := f.Since > 0
	f.Limit = api.MaxListedRequests
	err = feed.print(list)
	for err == nil && loop.Pause(ctx, followInterval) {
		now := time.Now()
		f.Since = feed.window(now)
		if hasEarliest {
			f.Since = min(f.Since, now.Sub(earliest))
		}
		switch list, failure := client.Requests(ctx, f, true); {
		case ctx.Err() != nil:
		case failure != nil:
			printf(feed.notices, "%v\n", failure)
		default:
			feed.advance(now, list)
			err = feed.print(list)
		}
	}
	return err
}

// window returns how far back the next list must go. It includes the time in which a node was silent, because that node
// may have served requests all the same.
func (feed *requestFeed) window(now time.Time) time.Duration {
	silence := min(now.Sub(feed.complete), followCatchUp)
	return max(now.Sub(feed.asked), silence) + followOverlap
}

// advance records a successful call.
func (feed *requestFeed) advance(asked time.Time, list api.RequestList) {
	feed.asked = asked
	if len(list.Unanswered) == 0 {
		feed.complete = asked
	}
}

func requestEnd(r api.ListedRequest) time.Time {
	return r.Time.Add(time.Duration(r.DurationMS * float64(time.Millisecond)))
}

func (feed *requestFeed) print(list api.RequestList) error {
	isFirst := feed.seen == nil
	fresh := feed.unseen(list.Requests)
	if !isFirst && list.More && len(fresh) == len(list.Requests) {
		printf(feed.notices, "some requests are left out, because more than %d match in a second\n",
			api.MaxListedRequests)
	}
	var silent []string
	for _, u := range list.Unanswered {
		silent = append(silent, u.Node)
		if !slices.Contains(feed.silent, u.Node) {
			printUnanswered(feed.notices, []api.Unanswered{u})
		}
	}
	feed.silent = silent
	if feed.asJSON {
		return printJSONLines(feed.out, fresh)
	}
	t := newTable(feed.out)
	if !feed.hasHeading && len(fresh) > 0 {
		printf(t, requestColumns)
		feed.hasHeading = true
	}
	for _, r := range fresh {
		printRequest(t, r)
	}
	return t.Flush()
}

// unseen returns the requests that no earlier list had, oldest first.
func (feed *requestFeed) unseen(requests []api.ListedRequest) (fresh []api.ListedRequest) {
	now := time.Now()
	seen := map[requestKey]time.Time{}
	for key, listed := range feed.seen {
		if now.Sub(listed) < followCatchUp+3*followOverlap { // a node that was silent may list it again
			seen[key] = listed
		}
	}
	for _, r := range slices.Backward(requests) {
		key := requestKey{r.Node, r.RequestID, r.Time.UnixNano()}
		if feed.seen[key].IsZero() && !requestEnd(r).Before(feed.oldest) {
			fresh = append(fresh, r)
		}
		seen[key] = now
	}
	feed.seen = seen
	return fresh
}

func printJSONLines(w io.Writer, requests []api.ListedRequest) error {
	e := json.NewEncoder(printable.Writer{Out: w})
	e.SetEscapeHTML(false)
	for _, r := range requests {
		if err := e.Encode(r); err != nil {
			return err
		}
	}
	return nil
}
