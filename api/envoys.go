package api

import (
	"context"
	"strings"
)

// EnvoyReport is the body of POST /v1/envoys/report. meshgw-xds sends it each time before it reads its node.
type EnvoyReport struct {
	Streams   []EnvoyStream `json:"streams"`             // The streams that are open, or have ended since the last report.
	Endpoints []string      `json:"endpoints,omitempty"` // The URLs of the endpoints that the Envoys are told to call directly.
}

// EnvoyStream is the connection of one Envoy to meshgw-xds.
type EnvoyStream struct {
	Stream     string `json:"stream"`             // A random text that identifies the stream.
	ID         string `json:"id"`                 // The ID in Envoy's bootstrap file.
	Address    string `json:"address"`            // The IP address from which Envoy has connected.
	OpenMillis int64  `json:"open_ms"`            // The milliseconds since the stream was opened.
	Mark       string `json:"mark,omitempty"`     // The mark that was received before the state that Envoy has acknowledged was read.
	Rejected   bool   `json:"rejected,omitempty"` // Whether Envoy has rejected an update that it still lacks.
	Ended      bool   `json:"ended,omitempty"`    // Whether the stream has ended.
	Closed     bool   `json:"closed,omitempty"`   // Whether Envoy has ended the stream itself, as it does when it stops.
}

// EnvoyMark is the response to a report on Envoys.
type EnvoyMark struct {
	Mark string `json:"mark"` // Names this moment. Whatever is read from the node afterwards has all changes that the node has confirmed so far.
}

// Envoys lists the Envoys that the mesh knows.
type Envoys struct {
	Envoys     []Envoy      `json:"envoys"`     // The Envoys, ordered by ID and address.
	Unanswered []Unanswered `json:"unanswered"` // The nodes that may know further Envoys, but did not respond.
}

// Envoy is an Envoy that meshgw-xds has reported within the last five minutes.
type Envoy struct {
	ID      string `json:"id"`              // The ID in Envoy's bootstrap file.
	Address string `json:"address"`         // The IP address from which Envoy has connected.
	Node    string `json:"node"`            // The node whose meshgw-xds has reported the Envoy.
	Stale   string `json:"stale,omitempty"` // Why the Envoy may lack changes that are more than ten seconds old. It is absent if the Envoy is up to date.
}

// envoyPrefix begins the entries for Envoys in a list of late nodes. The name of a node has no space.
const envoyPrefix = "Envoy "

// Text names the Envoy, as in "Envoy edge-1:10000 at 10.0.0.5".
func (e Envoy) Text() string { return envoyPrefix + e.ID + " at " + e.Address }

// NamesEnvoy reports whether an entry in a list of late nodes is about an Envoy.
func NamesEnvoy(late string) bool { return strings.HasPrefix(late, envoyPrefix) }

// Envoys returns the Envoys of the whole mesh.
func (c *Client) Envoys(ctx context.Context) (Envoys, error) {
	return get[Envoys](ctx, c, "/v1/envoys", nil)
}

// ReportEnvoys tells the node what the Envoys of a meshgw-xds have acknowledged.
func (c *Client) ReportEnvoys(ctx context.Context, r EnvoyReport) (EnvoyMark, error) {
	return post[EnvoyMark](ctx, c, "/v1/envoys/report", r)
}
