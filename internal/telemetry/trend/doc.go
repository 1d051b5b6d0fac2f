// Package trend compares the shares of failed, rejected and slow requests of each route with the route's recent past.
//
// A Tracker keeps the counts of one node (tracker.go), and learns how long each route usually waits for its upstream
// (waits.go). It reports them as a Route for each route (route.go), with the Effect of each recent change (effect.go).
// outage.go finds when a route began to fail, and destinations.go finds where its lost requests have gone.
// The reports of several nodes can be added up before they are judged, so a quiet route in a large mesh still has enough
// requests. tally.go has the test that all judgements share.
//
// The package has no I/O and no clock. Nodes exchange Route as JSON, so fields can be added, but not changed.
package trend
