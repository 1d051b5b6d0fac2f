package kong

import (
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// origins converts the allowed origins: exact ones, and patterns for all names in a domain.
func (i *importer) origins(a *action, from []string) (all []string) {
	if len(from) == 0 {
		return []string{"*"}
	}
	for _, origin := range from {
		converted := originsOf(origin)
		if len(converted) == 0 {
			i.note(a.object, "cors: origin %s is not imported: write it as https://NAME or https://*.NAME", origin)
		}
		for _, o := range converted {
			if !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

// anyLabels matches the usual patterns for "any subdomain".
var anyLabels = regexp.MustCompile(`^(\(\??:?)?(\.[*+]|\[[^\]]*\][*+]|\\w[*+])(\\\.|\.)(\)[?*]?)?`)

func originsOf(origin string) (all []string) {
	plain := strings.TrimSuffix(strings.TrimPrefix(origin, "^"), "$")
	schemes := []string{""}
	if rest, either := strings.CutPrefix(plain, "https?://"); either {
		plain = rest
		schemes = []string{"http://", "https://"}
	} else if at := strings.Index(plain, "://"); at >= 0 {
		schemes = []string{plain[:at+3]}
		plain = plain[at+3:]
	}
	names := []string{plain}
	if any := anyLabels.FindString(plain); any != "" {
		names = []string{"*." + plain[len(any):]}
		if strings.HasSuffix(any, ")?") || strings.HasSuffix(any, ")*") {
			names = append(names, plain[len(any):])
		}
	}
	for _, scheme := range schemes {
		for _, name := range names {
			o := strings.ToLower(scheme + strings.ReplaceAll(name, `\.`, "."))
			r := &routetable.Route{
				Name:    "r",
				Respond: &routetable.Respond{Status: 200},
				CORS:    &routetable.CORS{Origins: []string{o}},
			}
			if routetable.ValidateObject(r).Err() == nil {
				all = append(all, o)
			}
		}
	}
	return all
}
