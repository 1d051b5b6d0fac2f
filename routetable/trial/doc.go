// Package trial implements canary rollouts, which try a route change on a share of the clients.
//
// The route table with the change applied is called the candidate. Every node holds both the current
// table and the candidate. A hash of the client selects the table for a request, so all nodes make the
// same choice (Split). Set is the gossip.State with which nodes share trials.
//
// Each node counts the outcomes of requests for both tables (Counter), and reports them to the trial's
// home. The home is the first node, by name, that has the candidate. Home decides when the next step
// begins, and ends the trial if the candidate performs worse (Judge).
//
// The candidate is an edit that is never committed. Each node prepares it again for every new version
// of the table. Rules that the edit does not change are therefore the same in both tables, and their
// requests are not part of the trial.
//
// The package is pure: it takes the current time as an argument, and sends nothing itself.
package trial
