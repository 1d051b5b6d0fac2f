package routetable

import "bytes"

// locationEdit is a compiled LocationRule.
type locationEdit struct{ from, to []Part }

// locationVariables returns the placeholders that are allowed in response_location.
func locationVariables() []string {
	return []string{"request.scheme", "request.host", "request.port", "request.authority"}
}

func compileLocationRules(rules []LocationRule) (edits []locationEdit) {
	compile := func(text string) []Part {
		parts, plain, _ := parseTemplate(text, locationVariables())
		if parts == nil {
			return []Part{{Text: plain}}
		}
		return parts
	}
	for _, rule := range rules {
		edits = append(edits, locationEdit{from: compile(rule.From), to: compile(rule.To)})
	}
	return edits
}

// RewritesLocation reports whether the route has response_location.
func (r *CompiledRoute) RewritesLocation() bool { return r.locationEdits != nil }

// RewriteLocation appends the Location header that the client gets in place of the upstream's. appendPart appends a text
// or the value of a placeholder.
func (r *CompiledRoute) RewriteLocation(dst, location []byte, appendPart func([]byte, *Part) []byte) []byte {
	begin := len(dst)
	for _, edit := range r.locationEdits {
		var isComplete bool
		dst, isComplete = appendFilled(dst[:begin], edit.from, appendPart)
		rest, matches := cutLocation(location, dst[begin:])
		if !isComplete || !matches {
			continue
		}
		isWithinPath := !bytes.HasSuffix(dst, []byte("/"))
		dst, isComplete = appendFilled(dst[:begin], edit.to, appendPart)
		hadHost := beginsWithHost(dst[begin:])
		if isWithinPath && bytes.HasSuffix(dst, []byte("/")) {
			rest = bytes.TrimPrefix(rest, []byte("/"))
		}
		dst = append(dst, rest...)
		if isComplete && beginsWithHost(dst[begin:]) == hadHost {
			return dst
		}
		break // the rest of a path, which a client may have chosen, must not become a host
	}
	return append(dst[:begin], location...)
}

// appendFilled appends a template with its values. It reports false if a value is empty, as the host of an HTTP/1.0
// request can be.
func appendFilled(dst []byte, parts []Part, appendPart func([]byte, *Part) []byte) (filled []byte, isComplete bool) {
	for i := range parts {
		before := len(dst)
		dst = appendPart(dst, &parts[i])
		if len(dst) == before {
			return dst, false
		}
	}
	return dst, true
}

// cutLocation returns what follows from in a location, and reports whether from matches.
func cutLocation(location, from []byte) (rest []byte, matches bool) {
	rest, found := bytes.CutPrefix(location, from)
	if !found || beginsWithHost(location) != beginsWithHost(from) {
		return nil, false
	}
	endsAtBoundary := len(rest) == 0 || rest[0] == '/' || rest[0] == '?' || rest[0] == '#'
	return rest, endsAtBoundary || bytes.HasSuffix(from, []byte("/"))
}

// beginsWithHost reports whether browsers read a reference that begins with a slash as a host. They ignore tabs, and take
// a backslash for a slash.
func beginsWithHost(reference []byte) bool {
	rest, found := bytes.CutPrefix(reference, []byte("/"))
	rest = bytes.TrimLeft(rest, "\t")
	return found && len(rest) > 0 && (rest[0] == '/' || rest[0] == '\\')
}
