//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// tenantParameter ends the query of each request that a tenant sends, so that endpoints record who has sent it.
const tenantParameter = "&tenant="

// confined checks, by the endpoints' own records, that exactly the named endpoints have received a tenant's requests.
func (w *scenarioRun) confined(words []string) error {
	tenant := words[0]
	allowed, err := w.find(words[1:]...)
	if err != nil {
		return err
	}
	for _, m := range w.order {
		if m.received == "" {
			continue
		}
		requests, readErr := os.ReadFile(m.received)
		if readErr != nil {
			return readErr
		}
		count := strings.Count(string(requests), tenantParameter+tenant+"\n")
		if isAllowed := slices.Contains(allowed, m); isAllowed != (count > 0) {
			err = errors.Join(err, fmt.Errorf("%s has received %d requests of %s", m.name, count, tenant))
		} else if isAllowed {
			w.measured("%s has received %d requests", m.name, count)
		}
	}
	return err
}
