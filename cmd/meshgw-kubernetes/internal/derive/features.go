package derive

import (
	"strings"

	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

// supportedFeatures returns the conformance features that this controller supports, sorted as the API requires.
func supportedFeatures(s Settings) (all []gateway.SupportedFeature) {
	for _, name := range []gateway.FeatureName{
		"BackendTLSPolicy", "BackendTLSPolicySANValidation", "GRPCRoute", "GRPCRouteNamedRouteRule",
		"Gateway", "GatewayAddressEmpty", "GatewayBackendClientCertificate",
		"GatewayFrontendClientCertificateValidation",
		"GatewayFrontendClientCertificateValidationInsecureFallback",
		"GatewayHTTPListenerIsolation",
		"GatewayHTTPSListenerDetectMisdirectedRequests", "GatewayInfrastructure", "GatewayPort8080",
		"GatewayStaticAddresses", "HTTPRoute", "HTTPRoute303RedirectStatusCode",
		"HTTPRoute307RedirectStatusCode", "HTTPRoute308RedirectStatusCode",
		"HTTPRouteBackendProtocolH2C", "HTTPRouteBackendProtocolWebSocket",
		"HTTPRouteBackendRequestHeaderModification", "HTTPRouteBackendTimeout",
		"HTTPRouteCORS", "HTTPRouteDestinationPortMatching", "HTTPRouteHostRewrite",
		"HTTPRouteMethodMatching", "HTTPRouteNamedRouteRule", "HTTPRouteParentRefPort",
		"HTTPRoutePathRedirect", "HTTPRoutePathRewrite",
		"HTTPRoutePortRedirect", "HTTPRouteQueryParamMatching", "HTTPRouteRequestMirror",
		"HTTPRouteRequestMultipleMirrors", "HTTPRouteRequestPercentageMirror",
		"HTTPRouteRequestTimeout", "HTTPRouteResponseHeaderModification", "HTTPRouteRetry",
		"HTTPRouteRetryBackendTimeout", "HTTPRouteRetryConnectionError",
		"HTTPRouteSchemeRedirect", "ListenerSet", "ReferenceGrant", "TCPRoute",
		"TLSRoute", "TLSRouteModeMixed", "TLSRouteModeTerminate",
	} {
		switch {
		// The standard channel has no field for retries.
		case strings.HasPrefix(string(name), "HTTPRouteRetry") && !s.Experimental:
		// This feature requires an object in the Gateway's namespace.
		case name == "GatewayInfrastructure" && s.LocalDomain == "":
		default:
			all = append(all, gateway.SupportedFeature{Name: name})
		}
	}
	return all
}
