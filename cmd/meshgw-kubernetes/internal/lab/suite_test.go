//go:build kubernetes

package lab

import (
	"testing"

	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/conformance"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// TestGatewayAPI runs the official suite: its core tests, and those of all that our GatewayClass claims to support.
// -report-output=FILE writes the report for the project, with -organization and what else its flags ask for.
func TestGatewayAPI(t *testing.T) {
	options := conformance.DefaultOptions(t)
	options.GatewayClassName = className
	options.ConformanceProfiles = []suite.ConformanceProfileName{
		suite.GatewayHTTPConformanceProfileName, suite.GatewayGRPCConformanceProfileName, suite.GatewayTLSConformanceProfileName, suite.GatewayTCPConformanceProfileName,
	}
	options.UsableNetworkAddresses = []gateway.GatewaySpecAddress{{Value: usableAddress}}
	options.UnusableNetworkAddresses = []gateway.GatewaySpecAddress{{Value: unusableAddress}}
	conformance.RunConformanceWithOptions(t, options)
}
