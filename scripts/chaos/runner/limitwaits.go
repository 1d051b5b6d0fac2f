//go:build linux

package main

import (
	"errors"
	"fmt"
	"strings"
)

// waitedShare checks the percentage of requests that wait for the home node of a limit, by the nodes' own counts. Unlike
// the latency that clients see, these counts do not grow when the machine's processors are busy.
func (w *scenarioRun) waitedShare(words []string) error {
	period, limit, nodes := words[0], words[1], words[5:]
	var skipped []string
	for plan := range strings.SplitSeq(words[2], ",") {
		skipped = append(skipped, "@plan:"+plan+`"`)
	}
	before, err := w.countLimitWaits(nodes, limit, skipped)
	if err != nil {
		return err
	}
	if err := w.sleep([]string{period}); err != nil {
		return err
	}
	after, err := w.countLimitWaits(nodes, limit, skipped)
	if err != nil {
		return err
	}
	allowed := after.allowed - before.allowed
	waited := after.waited - before.waited
	if allowed == 0 {
		return fmt.Errorf("the limit %s allowed no request", limit)
	}
	w.measured("%.0f of %.0f requests waited", waited, allowed)
	return compare(100*waited/allowed, words[3], words[4])
}

type limitWaits struct {
	allowed float64 // by one limit
	waited  float64 // for any limit
}

func (w *scenarioRun) countLimitWaits(nodes []string, limit string, skipped []string) (sum limitWaits, err error) {
	err = w.each(nodes, func(m *machine) error {
		allowed, allowedErr := w.sample(m, `meshgw_limit_decisions_total{decision="allow",limit="`+limit, skipped)
		waited, waitedErr := w.sample(m, "meshgw_limit_waits_total{", skipped)
		sum.allowed += allowed
		sum.waited += waited
		return errors.Join(allowedErr, waitedErr)
	})
	return sum, err
}
