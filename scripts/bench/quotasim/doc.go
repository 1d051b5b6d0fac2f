// Command quotasim tests the limits of package quota on a simulated mesh. It runs one
// real engine per node in virtual time. The simulated network delays, repeats, reorders
// and loses datagrams; nodes crash, join and are partitioned. The number of admitted requests
// is compared with the number that one central token bucket would have admitted. The results are
// printed as Markdown tables.
//
//	go -C scripts run ./bench/quotasim                 the acceptance table
//	go -C scripts run ./bench/quotasim -scenarios      each scenario by itself
//	go -C scripts run ./bench/quotasim -only hop       only lines with hop in their text
//
// The same seed gives the same result.
package main
