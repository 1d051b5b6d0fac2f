// Package failover decides which region and which endpoint gets a request.
//
// An Endpoint holds what this node knows about one address: its requests in flight, its latency, its
// circuit breaker, and any reasons not to use it. A Balancer picks among the endpoints of an upstream
// in one region. SplitByRegion computes the share of the requests that goes to each region. RetryBudget
// and Shedding limit the load.
//
// Checkers assigns the health checks to nodes. Nodes exchange their Verdicts and Loads, and a View
// holds the reports of all nodes. Decide combines the reports about an endpoint into one decision.
//
// A RegionJudge decides by the results of real requests whether a whole region is failing. Each node
// publishes the health of its own region as a Level in its Loads, and other nodes apply that level.
// SplitByRegion moves requests away from a failing region. The caller has to keep moved requests
// from overloading another region, because retries and last resorts do not follow the shares.
//
// Package verdict says what the end of an attempt means for an Endpoint and for a RegionJudge.
//
// An endpoint is judged only by its health check and by the outcomes of requests. A slow request counts
// against the endpoint only when it exceeds a configured timeout.
//
// The caller has to do the following:
//
//   - Every 100 ms, call RegionJudge.Judge and SplitByRegion for each upstream, and EndPause, ProbeDue
//     and Check.Due for each endpoint.
//   - When a report has changed, call Decide and ApplyDecision.
//   - Every second, send Loads.
//   - Every OutlierInterval, call EjectOutliers.
//
// The package does not read the clock, start goroutines, log or send anything. It takes the time and
// random numbers as arguments, and returns decisions.
package failover
