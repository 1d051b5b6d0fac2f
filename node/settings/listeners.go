package settings

import (
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// moreKey is the key of the additional listeners.
const moreKey = "listen.more"

// MoreListener is a listener for clients in addition to http and https.
type MoreListener struct {
	Name    string   // used in the listeners field of routes
	Address string   // host:port, port 0 for a free one
	TLS     *MoreTLS // nil = no TLS
}

// MoreTLS holds the certificates of an additional listener.
type MoreTLS struct {
	Certificates []Certificate // the first is for clients that send no host name
	ClientCA     string        `yaml:"client_ca"` // CA of client certificates; empty = none are requested
}

// moreFields are the fields of an additional listener, for suggestions.
var moreFields = map[string]struct{}{
	"name": {}, "address": {}, "tls": {}, "certificates": {}, "client_ca": {}, "cert": {}, "key": {},
}

// more loads the list of additional listeners.
func (f *settingsFile) more(list *yaml.Node) {
	for _, item := range list.Content {
		listCertificates(item)
		var l MoreListener
		err := item.Load(&l, yaml.WithKnownFields())
		if wrong := textfile.TypeErrors(err); wrong != nil {
			for _, e := range wrong {
				what := e.Cause
				if field := e.UnknownKey; field != "" {
					what = fmt.Sprintf("unknown field %q%s", field, textfile.DidYouMean(field, moreFields))
				}
				f.mistake(&yaml.Node{Line: e.Line, Column: e.Column}, errors.New(what))
			}
			continue
		}
		if err == nil {
			err = l.check(f.Listen.More)
		}
		if err != nil {
			f.mistake(item, fmt.Errorf("%s: %w", moreKey, err))
			continue
		}
		f.Listen.More = append(f.Listen.More, l)
	}
}

// listCertificates turns a single certificate below n into a list.
func listCertificates(n *yaml.Node) {
	for i := 1; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		switch key, value := n.Content[i-1].Value, n.Content[i]; {
		case key == "tls":
			listCertificates(value)
		case key == "certificates" && value.Kind == yaml.MappingNode:
			n.Content[i] = listOf(value)
		}
	}
}

func (l MoreListener) check(others []MoreListener) error {
	if err := checkName(l.Name, 1, maxPlaceName); err != nil {
		return fmt.Errorf("name %w", err)
	}
	switch taken := func(o MoreListener) bool { return o.Name == l.Name }; {
	case l.Name == "http", l.Name == "https", l.Name == "mesh", slices.ContainsFunc(others, taken):
		return fmt.Errorf("name %q: taken by another listener", l.Name)
	}
	if err := checkAddress(l.Address); err != nil {
		return fmt.Errorf("address %w", err)
	}
	if l.TLS == nil {
		return nil
	}
	if len(l.TLS.Certificates) == 0 {
		return errors.New("tls needs certificates")
	}
	for _, c := range l.TLS.Certificates {
		if c.Cert == "" || c.Key == "" {
			return errors.New("a certificate needs both cert and key")
		}
	}
	return nil
}

// notAList rejects a value of moreKey that is not a list.
func notAList([]string) error {
	return errors.New("want a list of listeners, each with name, address and, for HTTPS, tls")
}
