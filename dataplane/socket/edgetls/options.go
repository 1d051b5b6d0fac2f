package edgetls

import (
	"errors"
	"os"
)

// Options say where the certificates of a listener come from. At least one of Files, HostFiles, Automatic and Shared
// must be set.
type Options struct {
	// Files are served for the names in their certificates. The first one is also served for the names that no source
	// has a certificate for.
	Files []File
	// HostFiles are bound to hosts, whatever names their certificates have. The keys are names or patterns such as
	// *.example.com, in lower case. A client gets a certificate of the narrowest key that covers its server name, even
	// if Files has one for that name.
	HostFiles map[string][]File
	// Automatic has certificates for the names that no file has.
	Automatic Automatic
	// Shared are the certificates of another listener, for the names that no file has. It excludes Automatic.
	Shared *Certificates
	// ClientCAs verify client certificates. If it is nil, no client certificate is requested.
	ClientCAs ClientCAs
	// Read returns the content of a file. The default is os.ReadFile.
	Read func(path string) ([]byte, error)
}

// New reads the files that the options name.
func New(options Options) (*Certificates, error) {
	if options.Automatic != nil && options.Shared != nil {
		return nil, errors.New("a listener cannot have both automatic and shared certificates")
	}
	c := &Certificates{
		read:      options.Read,
		files:     options.Files,
		hostFiles: options.HostFiles,
		clientCAs: options.ClientCAs,
		automatic: options.Automatic,
	}
	if c.read == nil {
		c.read = os.ReadFile
	}
	if c.clientCAs == nil {
		c.clientCAs = ClientCAFile("")
	}
	if options.Shared != nil {
		c.automatic = withoutChallenges{options.Shared}
	}
	return c, c.Reload()
}
