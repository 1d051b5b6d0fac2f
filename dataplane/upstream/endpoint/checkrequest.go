package endpoint

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

const checkAgent = "meshgw-check"

// checkHost returns the Host of a health check; spec may be nil.
func (e *Endpoint) checkHost(spec *routetable.HealthCheck) string {
	if spec == nil {
		return e.Configured.HostPort
	}
	return cmp.Or(spec.Host, e.checkAddress().HostPort)
}

// checkHead returns the request head of an HTTP/1.1 health check; spec may be nil.
func (e *Endpoint) checkHead(spec *routetable.HealthCheck, method, target string) []byte {
	head := []byte(method + " " + target + " HTTP/1.1\r\nHost: " + e.checkHost(spec) + "\r\nConnection: close\r\n")
	fields := checkFields(spec, http.Header{"User-Agent": {checkAgent}})
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		head = append(head, name+": "+fields[name][0]+"\r\n"...)
	}
	return append(head, "\r\n"...)
}

// checkFields returns fields with those added or replaced that spec has; it may be nil.
func checkFields(spec *routetable.HealthCheck, fields http.Header) http.Header {
	if spec != nil && spec.Headers != nil {
		for name, value := range *spec.Headers {
			fields.Set(name, value)
		}
	}
	return fields
}
