package traefik

import (
	"errors"
	"maps"
	pathpkg "path"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

// Static is the part of Traefik's static configuration that describes entry points.
type Static struct{ options options }

// The option with the middlewares of an entry point has the entry point's name between these parts.
const (
	entryPointsKey = "entrypoints."
	middlewaresKey = ".http.middlewares"
)

// IsProgram reports whether a container with this image and command line runs Traefik.
func IsProgram(image, command string) bool {
	name, _, _ := strings.Cut(image, "@")
	name, _, _ = strings.Cut(pathpkg.Base(name), ":")
	command = strings.ToLower(command)
	return name == "traefik" ||
		strings.Contains(command, "--"+entryPointsKey) ||
		strings.HasPrefix(command, "/entrypoint.sh traefik")
}

// ParseStatic reads a file with the static configuration. It is in TOML if its name ends in .toml, and otherwise in YAML.
func ParseStatic(name string, data []byte) (Static, error) {
	d, err := decodeDocument(name, data)
	if err != nil {
		return Static{}, err
	}
	entryPoints := child(d.root, "entrypoints")
	if entryPoints == nil && child(d.root, "http") != nil {
		return Static{}, errors.New("the file has Traefik's dynamic configuration, but no entryPoints")
	}
	if err := d.flawIn(entryPoints); err != nil {
		return Static{}, err
	}
	s := Static{options{}}
	for name, entryPoint := range asMapping(entryPoints) {
		middlewares := child(asMapping(child(asMapping(entryPoint), "http")), "middlewares")
		list, isList := middlewares.([]any)
		if !isList {
			list = []any{middlewares}
		}
		for _, element := range list {
			if text, ok := element.(string); ok {
				s.options[entryPointsKey+strings.ToLower(name)+middlewaresKey] += text + ","
			}
		}
	}
	return s, nil
}

// StaticOf reads the arguments and the environment of Traefik's container. Traefik prefers a file to both, so ok is false
// if the container seems to have a file, or defines no entry point in another way.
func StaticOf(l engine.Launch) (s Static, ok bool) {
	s = Static{options{}}
	for _, variable := range l.Env {
		name, value, _ := strings.Cut(variable, "=")
		if key, ok := strings.CutPrefix(strings.ToLower(name), "traefik_"); ok {
			s.options[strings.ReplaceAll(key, "_", ".")] = value
		}
	}
	for i, arg := range l.Args {
		name, value, hasValue := strings.Cut(arg, "=")
		if !hasValue && i+1 < len(l.Args) {
			value = l.Args[i+1]
		}
		if strings.HasPrefix(name, "-") {
			key, _, _ := strings.Cut(strings.ToLower(strings.TrimLeft(name, "-")), "[") // an element of a list
			s.options[key] += "," + value
		}
	}
	_, namesFile := s.options["configfile"]
	isEntryPoint := func(key string) bool { return strings.HasPrefix(key, entryPointsKey) }
	hasFile := namesFile || slices.ContainsFunc(l.Mounts, mayHoldStaticFile)
	return s, !hasFile && slices.ContainsFunc(s.options.keys(), isEntryPoint)
}

// mayHoldStaticFile reports whether a mount is, or may contain, a file that Traefik reads without being told to.
func mayHoldStaticFile(mount string) bool {
	name := pathpkg.Base(mount)
	isSearched := slices.Contains([]string{"/", "/etc/traefik", "/root/.config"}, pathpkg.Dir(mount))
	return pathpkg.Clean(mount) == "/etc/traefik" ||
		(isSearched && IsConfiguration(name) && strings.HasPrefix(name, "traefik."))
}

// Unrepeated returns ENTRYPOINT=MIDDLEWARE for each middleware of an entry point that the settings lack.
func (s Static) Unrepeated(settings Settings) (missing []string) {
	for _, key := range s.options.keys() {
		rest, isEntryPoint := strings.CutPrefix(key, entryPointsKey)
		name, isMiddlewares := strings.CutSuffix(rest, middlewaresKey)
		if !isEntryPoint || !isMiddlewares {
			continue
		}
		for reference := range strings.SplitSeq(s.options[key], ",") {
			isSame := func(given string) bool { return localName(given) == localName(reference) }
			if localName(reference) != "" && !slices.ContainsFunc(settings.Middlewares[name], isSame) {
				missing = append(missing, name+"="+strings.TrimSpace(reference))
			}
		}
	}
	return missing
}

// entryPointMiddlewares returns the middlewares that precede a router's own. named has the router's entry points. All
// listeners of a router share its routes, so it gets the middlewares of each, and isUniform is false if these differ.
func (t *translator) entryPointMiddlewares(r *router, named []string) (all []string, isUniform bool) {
	byListener := map[string][]string{}
	for _, listener := range r.listeners {
		byListener[listener] = nil
	}
	for _, name := range slices.Sorted(maps.Keys(t.settings.Middlewares)) {
		i := slices.IndexFunc(named, func(other string) bool { return strings.EqualFold(other, name) })
		listener := t.listener(name)
		if i >= 0 {
			listener = t.listener(named[i])
		}
		if (i < 0 && !r.isEverywhere) || (listener == "http" && r.usesTLS) {
			continue
		}
		for _, reference := range t.settings.Middlewares[name] {
			byListener[listener] = appendNew(byListener[listener], localName(reference))
			all = appendNew(all, localName(reference))
		}
	}
	for _, own := range byListener {
		if len(own) != len(all) {
			return all, false
		}
	}
	return all, true
}

func appendNew(list []string, element string) []string {
	if slices.Contains(list, element) {
		return list
	}
	return append(list, element)
}
