//go:build linux

package main

import (
	"errors"
	"time"
)

// regionPair names two regions in alphabetical order.
type regionPair [2]string

func pairOf(a, b string) regionPair { return regionPair{min(a, b), max(a, b)} }

// distance sets the round-trip time between two regions for the whole scenario.
func (w *scenarioRun) distance(words []string) error {
	if len(w.order) > 0 {
		return errors.New("distances must come before the first machine")
	}
	roundTrip, err := time.ParseDuration(words[2])
	w.roundTrips[pairOf(words[0], words[1])] = roundTrip
	return err
}

// placeInRegion delays the packets between a new machine and the machines of other regions. The scenario's clients are
// close to every machine.
func (w *scenarioRun) placeInRegion(m *machine) (err error) {
	if len(w.roundTrips) == 0 {
		return nil
	}
	if m.distance, err = m.Delay(0); err != nil {
		return err
	}
	w.undo = append(w.undo, m.distance.End)
	for _, other := range w.order {
		oneWay := w.roundTrips[pairOf(m.region(), other.region())] / 2
		if oneWay > 0 {
			err = errors.Join(err, m.distance.To(other.Host, oneWay), other.distance.To(m.Host, oneWay))
		}
	}
	return err
}
