// Package yearsim simulates a year of changes to the replicated states, without running nodes or
// their timers. It has only tests.
//
// Each day has a release with new names of routes and host names, a trial, restarts, a node that is
// replaced by one of another name, bans, and users with a limit per day; each month has a flood of
// users. At the end, memory, exchanges and CPU time must be the same as on the second day.
//
//	go test ./internal/testing/yearsim                             forty days with few users
//	MESHGW_FULL=1 go test -timeout 2h ./internal/testing/yearsim   a year with 100,000 users a day
package yearsim
