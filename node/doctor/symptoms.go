package doctor

import (
	"cmp"

	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// symptom is how a service fails. Services with different symptoms rarely have the same cause.
type symptom uint8

const (
	unknownSymptom symptom = iota
	answersWithErrors
	cannotBeReached
	doesNotAnswer
)

// resembles reports whether two services may fail in the same way. An unknown symptom resembles any other.
func (s symptom) resembles(other symptom) bool {
	return s == other || s == unknownSymptom || other == unknownSymptom
}

// symptom returns how the services of t fail. The failed requests show that best. If there are none, or if the gateway
// has refused them, the findings about the endpoints decide.
func (t *trouble) symptom() symptom {
	if t.kind() != servicesFailing {
		return unknownSymptom
	}
	return cmp.Or(symptomOf(commonestStatus(t.withOutage())), t.symptomOfEndpoints())
}

// symptomOf returns the symptom that the status or error code of a failed request shows.
func symptomOf(status string) symptom {
	switch status {
	case trend.NoResponse, "upstream_timeout", "pending_full":
		return doesNotAnswer
	case "connect_failure", "upstream_reset":
		return cannotBeReached
	case "", "circuit_open", "no_healthy_upstream", "overloaded":
		return unknownSymptom
	}
	return answersWithErrors
}

func (t *trouble) symptomOfEndpoints() symptom {
	switch {
	case t.has("endpoint_hanging", requestsHanging):
		return doesNotAnswer
	case t.has("upstream_down", "upstream_overloaded"):
		return cannotBeReached
	}
	return unknownSymptom
}
