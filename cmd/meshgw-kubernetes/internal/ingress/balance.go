package ingress

import (
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// balance returns how an endpoint is chosen.
func (t *Translator) balance(of *object, sticky *routetable.Sticky) *routetable.Balance {
	out := &routetable.Balance{Sticky: sticky}
	switch by := of.text("upstream-hash-by", ""); {
	case by != "":
		out.Hash = hashBy(of, by)
		if out.Hash != nil {
			out.Policy = "consistent_hash"
		}
	case of.text("load-balance", "") == "ewma":
		out.Policy = "ewma"
	}
	if *out == (routetable.Balance{}) {
		return nil
	}
	return out
}

// hashBy returns the hash key for the value of upstream-hash-by, or nil if it has no supported variable. Of several
// variables, the first supported one is enough to keep equal requests on one pod.
func hashBy(of *object, text string) *routetable.Hash {
	const annotation = "upstream-hash-by"
	variables := strings.Split(text, "$")[1:]
	for _, rest := range variables {
		name, _, _ := strings.Cut(strings.Trim(rest, "{-_:,/ "), "}") // the names of cookies can have hyphens and dots
		hash := hashOf(name)
		if hash == nil {
			continue
		}
		if len(variables) > 1 {
			of.tell(annotation, "only $%s is hashed, so the requests may be spread over fewer pods", name)
		}
		if name == "request_uri" {
			of.tell(annotation, "the path is hashed without the query, so all requests for a path go to one pod")
		}
		return hash
	}
	of.tell(
		annotation,
		"expected one of $request_uri, $remote_addr, $arg_NAME, $http_NAME and $cookie_NAME, got %s: endpoints are chosen by load",
		text,
	)
	return nil
}

// hashOf returns the hash key that corresponds to an nginx variable, or nil if the variable is not supported.
func hashOf(name string) *routetable.Hash {
	if header, ok := strings.CutPrefix(name, "http_"); ok {
		return &routetable.Hash{Header: strings.ReplaceAll(header, "_", "-")}
	}
	if cookie, ok := strings.CutPrefix(name, "cookie_"); ok {
		return &routetable.Hash{Cookie: cookie}
	}
	if parameter, ok := strings.CutPrefix(name, "arg_"); ok {
		return &routetable.Hash{Query: parameter}
	}
	switch name {
	case "request_uri", "uri":
		return &routetable.Hash{Path: true}
	case "remote_addr", "binary_remote_addr":
		return &routetable.Hash{ClientIP: true}
	}
	return nil
}
