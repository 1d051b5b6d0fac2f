//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
)

// serviceNumber stands for the number of a service, in a scenario's files and in the path of a load.
const serviceNumber = "{n}"

// withNumber puts the number of a service into a text.
func withNumber(text string, n int) string {
	return strings.ReplaceAll(text, serviceNumber, fmt.Sprintf("%03d", n))
}

// services repeats each line of a scenario's file that has a service number, once for each service.
func (w *scenarioRun) services(words []string) error {
	template, isFile := w.script.files[words[0]]
	count, err := strconv.Atoi(words[1])
	if err != nil || !isFile {
		return errors.New("want a file of the scenario and a number")
	}
	var text strings.Builder
	for line := range strings.Lines(template) {
		if !strings.Contains(line, serviceNumber) {
			text.WriteString(line)
			continue
		}
		for i := range count {
			text.WriteString(withNumber(line, i+1))
		}
	}
	w.script.files[words[0]] = text.String()
	w.serviceCount = count
	return nil
}

// crowd is the transport of a load that tenants send. Each request comes from a random tenant, and goes to a random
// service if its path has a service number.
type crowd struct {
	*http.Transport
	ledger   *ledger
	tenants  []string
	keys     []string // in the order of tenants
	services int
}

// newCrowd returns the transport for the tenants whose names match a pattern.
func (w *scenarioRun) newCrowd(pattern string, transport *http.Transport) (*crowd, error) {
	tenants, err := w.findTenants(pattern)
	if err != nil {
		return nil, err
	}
	c := &crowd{
		Transport: transport,
		ledger:    w.ledger,
		tenants:   tenants,
		services:  max(1, w.serviceCount),
	}
	for _, tenant := range tenants {
		c.keys = append(c.keys, w.keys[tenant])
	}
	return c, nil
}

// RoundTrip reads the whole response, so that the connection is used again even if the caller reads nothing.
func (c *crowd) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.URL.Path = withNumber(req.URL.Path, 1+rand.IntN(c.services))
	i := rand.IntN(len(c.tenants))
	resp, err := c.ledger.send(c.Transport, req, c.tenants[i], c.keys[i])
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
