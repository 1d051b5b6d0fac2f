// Package failover decides which endpoint, and which region, gets a request.
//
// An Endpoint holds what this node knows of one address: requests in flight, latency,
// circuit breaker, and the reasons not to use it. A Balancer picks among the endpoints of an
// upstream in one region. SplitByRegion says what share of the requests goes to which
// region. Health checks are spread over the nodes by Checkers. Nodes exchange their
// Verdicts and Loads, a View holds all of them, and Decide turns the reports on an
// endpoint into one decision. RetryBudget and Shedding limit load.
//
// An endpoint is judged only by its health check and by the outcomes of requests. A slow
// request counts against the endpoint only when it exceeds a configured timeout.
//
// Callers do the following regularly:
//
//   - every 100 ms: SplitByRegion for each upstream; EndPause, ProbeDue and Check.Due for each endpoint
//   - when a report has changed: Decide and ApplyDecision
//   - every second: send Loads
//   - every OutlierInterval: EjectOutliers
//
// Nothing here reads a clock, starts a goroutine, logs or sends: time and random
// numbers are arguments, decisions are results.
package failover
