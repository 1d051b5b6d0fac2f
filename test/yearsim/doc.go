// Package yearsim simulates a year of changes to the replicated states, without running whole nodes. It has only tests.
//
// Each simulated day has a release with new route names and host names, a trial, restarts, bans, and
// users with a daily limit. One node is also replaced by a node with a new name. Each month has a flood of
// users. At the end, memory, exchanges and CPU time must be the same as on the second day.
//
// credits_test.go sells prepaid credits for 16 months, and compares each balance with an independent count.
//
//	go test ./test/yearsim                             forty days with few users
//	MESHGW_FULL=1 go test -timeout 2h ./test/yearsim   a year with 100,000 users a day
package yearsim
