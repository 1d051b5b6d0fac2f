package grpc

import (
	"encoding/binary"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// HealthMethod is the path of the method that a health check calls.
const HealthMethod = "/grpc.health.v1.Health/Check"

// serving is the HealthCheckResponse.ServingStatus of a healthy service.
const serving = 1

// HealthRequest returns a HealthCheckRequest with its prefix. An empty service means the whole
// server.
func HealthRequest(service string) []byte {
	message := protofields.Message{1: new([]byte(service))}.Append(nil, 0)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

// IsServing reports whether body, a HealthCheckResponse with its prefix, has the status SERVING.
func IsServing(body []byte) bool {
	if len(body) < prefixLength {
		return false
	}
	var status uint64
	err := protofields.Message{1: &status}.Read(body[prefixLength:], 0)
	return err == nil && status == serving
}
