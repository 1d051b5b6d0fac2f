package routetable

// Users read the comments of the route file's types. See object.go for how to write them.

// Listener is a port that nodes open for clients, in addition to the ports in their settings.
type Listener struct {
	// The name by which a route's `listeners` refers to the listener. A route without `listeners` is served on all
	// HTTP listeners. The names `http`, `https`, `mesh` and `admin` are reserved.
	Name string `json:"name"`

	// The address to listen on. `:PORT` listens on all addresses of the node.
	// Allowed: `:PORT` or `ADDRESS:PORT`.
	Address string `json:"address"`

	// Only the nodes of this region open the listener.
	// Default: all nodes.
	Region string `json:"region,omitempty"`

	// The host names or wildcards that the listener serves. Requests for other hosts get 404.
	// Default: every host.
	Hosts []string `json:"hosts,omitempty"`

	// Terminates TLS on the listener.
	// Default: cleartext.
	TLS *ListenerTLS `json:"tls,omitempty"`

	// Whether the listener serves HTTP requests or forwards whole TCP connections. A TCP listener serves only the
	// routes that name it.
	// Default: `http`.
	Protocol string `json:"protocol,omitempty"`

	// The port to which clients connect, if a load balancer forwards that port to `address`. The PROXY headers that
	// endpoints get have this port as their destination. It requires the protocol `tcp`.
	// Allowed: `1` to `65535`.
	// Default: the port of `address`.
	PublicPort int `json:"public_port,omitempty"`

	// Also serves HTTP/3 on the UDP port of `address`, and announces it in the header Alt-Svc. It requires `tls`.
	// Default: off.
	HTTP3 *ListenerHTTP3 `json:"http3,omitempty"`
}

// ListenerHTTP3 turns HTTP/3 on for a listener.
type ListenerHTTP3 struct {
	// The UDP port that responses announce, as clients reach it.
	// Allowed: `1` to `65535`.
	// Default: the port of the request's host.
	Port int `json:"port,omitempty"`
}

// ListenerTLS configures the certificates of a listener, and how it verifies client certificates. A file must exist on
// every node that opens the listener. Write `secret:NAME` instead of a path to use a secret of the mesh.
type ListenerTLS struct {
	// The server certificates. A client gets the certificate for the name that it asks for (SNI), or else the first
	// certificate. It is required unless `auto` or `host_certificates` is set.
	Certificates []CertificateFiles `json:"certificates,omitempty"`

	// The PEM file or secret with the CAs that verify client certificates.
	// Default: no client certificate is requested.
	ClientCA string `json:"client_ca,omitempty"`

	// The CAs for particular hosts or wildcards, instead of `client_ca`. A client certificate is valid only for hosts
	// with the same CAs. With the value `none`, the host requests no certificate.
	HostClientCAs map[string]string `json:"host_client_cas,omitempty"`

	// Rejects clients without a certificate during the handshake. Otherwise they can connect, and the route's `auth`
	// decides. It requires `client_ca`.
	ClientCertRequired bool `json:"client_cert_required,omitempty"`

	// Requests a client certificate but does not verify it. Such a certificate never authenticates a client. It cannot
	// be combined with `client_ca` or `host_client_cas`.
	AnyClientCert bool `json:"any_client_cert,omitempty"`

	// The hosts or wildcards that do not share connections with other hosts. A request on a connection that was opened
	// for another host gets 421, which makes the client open a new connection.
	SeparateHosts []string `json:"separate_hosts,omitempty"`

	// The file or secret with the certificate revocation lists for `client_ca`. Every CA in a client's chain needs a
	// list that has not expired.
	ClientCRL string `json:"client_crl,omitempty"`

	// The file or secret with the revocation lists for each host or wildcard in `host_client_cas`.
	HostClientCRLs map[string]string `json:"host_client_crls,omitempty"`

	// The certificates for particular hosts or wildcards, instead of `certificates`. An exact name wins over a
	// wildcard. A client gets the first certificate in the list that it supports.
	HostCertificates map[string][]CertificateFiles `json:"host_certificates,omitempty"`

	// The application protocols that a TCP listener offers in the TLS handshake (ALPN), in order of preference, such as
	// `postgresql`. A client that asks only for other protocols is rejected. It requires the protocol `tcp`.
	// Default: no protocol is negotiated.
	ALPN []string `json:"alpn,omitempty"`

	// Also serves the certificates of the node's listener `https`, which include those from ACME. The listener's own
	// certificates win for their names.
	Auto bool `json:"auto,omitempty"`
}

// CertificateFiles is a certificate with its private key.
type CertificateFiles struct {
	// The PEM file or `secret:NAME` with the certificate and its chain.
	Cert string `json:"cert"`

	// The PEM file or `secret:NAME` with the private key.
	Key string `json:"key"`
}
