package edgetls

// Load reads the files of pairs, and the CAs of client certificates in the file clientCA, which may be empty.
//
// Deprecated: use New.
func Load(pairs []File, clientCA string) (*Certificates, error) {
	return New(Options{Files: pairs, ClientCAs: ClientCAFile(clientCA)})
}

// LoadWith is Load for listeners that also serve automatic certificates.
//
// Deprecated: use New.
func LoadWith(pairs []File, clientCA string, automatic Automatic) (*Certificates, error) {
	return New(Options{Files: pairs, Automatic: automatic, ClientCAs: ClientCAFile(clientCA)})
}

// LoadFrom is LoadWith for files that read returns, and CAs that may differ by host.
//
// Deprecated: use New.
func LoadFrom(
	read func(path string) ([]byte, error),
	pairs []File,
	clientCAs ClientCAs,
	automatic Automatic,
) (*Certificates, error) {
	return New(Options{Files: pairs, Automatic: automatic, ClientCAs: clientCAs, Read: read})
}

// LoadForHosts is LoadFrom with certificates that are bound to hosts.
//
// Deprecated: use New.
func LoadForHosts(
	read func(path string) ([]byte, error),
	pairs []File,
	hostFiles map[string][]File,
	clientCAs ClientCAs,
) (*Certificates, error) {
	return New(Options{Files: pairs, HostFiles: hostFiles, ClientCAs: clientCAs, Read: read})
}

// LoadSharing is LoadForHosts for a listener that also serves the certificates of another listener.
//
// Deprecated: use New.
func LoadSharing(
	read func(path string) ([]byte, error),
	pairs []File,
	hostFiles map[string][]File,
	clientCAs ClientCAs,
	shared *Certificates,
) (*Certificates, error) {
	return New(Options{Files: pairs, HostFiles: hostFiles, Shared: shared, ClientCAs: clientCAs, Read: read})
}
