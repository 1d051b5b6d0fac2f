package kong

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// advice has a replacement for each known field that is not converted. These fields never
// decide who gets access. An empty text means that nothing is lost.
type advice map[string]string

func serviceAdvice() advice {
	return advice{
		"client_certificate": "tls: {cert: FILE, key: FILE} of the upstream",
		"ca_certificates":    "tls: {ca: FILE} of the upstream",
		"tls_verify_depth":   "the length of a certificate chain cannot be limited",
		"tls_sans":           "tls: {server_name: NAME} of the upstream",
	}
}

func upstreamAdvice() advice {
	const hash = "balance: {hash: ...} has a header, a cookie, the client's address or the path"
	return advice{
		"hash_fallback": "", "hash_fallback_header": "", "hash_fallback_query_arg": "", "hash_fallback_uri_capture": "",
		"hash_on_cookie_path": "", "hash_on_query_arg": hash, "hash_on_uri_capture": hash,
		"use_srv_name":                "",
		"client_certificate":          "tls: {cert: FILE, key: FILE} of the upstream",
		"sticky_sessions_cookie":      "balance: {sticky: {cookie: NAME}} of the upstream",
		"sticky_sessions_cookie_path": "",
	}
}

// fileAdvice is for the keys at the top of a file.
func fileAdvice() advice {
	const login = "routes that need such credentials answer 503"
	return advice{
		"_transform":                 "",
		"_workspace":                 "",
		"_konnect":                   "",
		"_sync_version":              "",
		"_comment":                   "",
		"_ignore":                    "",
		"workspaces":                 "",
		"tags":                       "",
		"parameters":                 "",
		"clustering_data_planes":     "",
		"licenses":                   "",
		"sessions":                   "",
		"service_packages":           "",
		"certificates":               "listen.https.certificates in the settings of the nodes",
		"snis":                       "listen.https.certificates in the settings of the nodes",
		"ca_certificates":            "tls: {ca: FILE} of the upstreams, or listen.https.client_ca in the settings of the nodes",
		"acme_storage":               "listen.https.certificates in the settings of the nodes",
		"vaults":                     "write the values themselves: the file does not contain those of a vault",
		"rbac_roles":                 "admin.token in the settings of the nodes",
		"rbac_users":                 "admin.token in the settings of the nodes",
		"keys":                       "auth: [{jwt: {jwks: FILE or URL, audience: NAME}}] of the routes",
		"key_sets":                   "auth: [{jwt: {jwks: FILE or URL, audience: NAME}}] of the routes",
		"basicauth_credentials":      login,
		"hmacauth_credentials":       login,
		"oauth2_credentials":         login,
		"oauth2_tokens":              login,
		"oauth2_authorization_codes": login,
		"mtls_auth_credentials":      login,
		"keyauth_enc_credentials":    login,
		"partials":                   "",
		"plugins_partials":           "",
		"custom_plugins":             "",
		"cloned_plugins":             "",
		"custom_entities":            "",
	}
}

func consumerAdvice() advice {
	const login = "routes that need such credentials answer 503"
	return advice{
		"basicauth_credentials":   login,
		"hmacauth_credentials":    login,
		"oauth2_credentials":      login,
		"mtls_auth_credentials":   login,
		"keyauth_enc_credentials": login,
		"type":                    "",
	}
}

// pluginAdvice is for the fields that all plugins have besides config.
func pluginAdvice() advice {
	return advice{
		"ordering":  "meshgw has a fixed order",
		"condition": "the plugin applies to all requests of its routes",
		"partials":  "meshgw needs no redis",
	}
}

// unknownField is a field whose effect is unknown.
type unknownField struct {
	key  string // as in the file
	text string // for a note
}

// listUnknown adds notes for the remaining fields that have advice. It returns all other fields, except for those that
// have Kong's default value.
func (r *report) listUnknown(object string, fields unknownFields, known advice) (unknown []unknownField) {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		value := fields[key]
		text, harmless := known[key]
		field, isElsewhere := strings.CutPrefix(key, notInFile)
		switch {
		case isDefault(key, &value), harmless && text == "":
		case harmless:
			r.note(object, "%s is not imported: %s", key, text)
		case isElsewhere:
			unknown = append(unknown, unknownField{field, "the value of " + field + " is not in the file"})
		default:
			unknown = append(unknown, unknownField{field, field + " is not imported"})
		}
	}
	return unknown
}

// describeUnknown is like listUnknown, but returns only the texts.
func (r *report) describeUnknown(object string, fields unknownFields, known advice) (descriptions []string) {
	for _, field := range r.listUnknown(object, fields, known) {
		descriptions = append(descriptions, field.text)
	}
	return descriptions
}

// isDefault reports whether a field that is not converted has Kong's default value, and so has no effect. A full dump
// lists such fields, and a dump with --skip-defaults leaves them out.
func isDefault(key string, value *yaml.Node) bool {
	if isEmpty(value) {
		return true
	}
	switch key {
	case "failover", "private_network":
		var isOn flag
		return value.Decode(&isOn) == nil && !bool(isOn)
	case "principals": // its other settings apply only if it is enabled
		var feature struct {
			Enabled flag
			Rest    unknownFields `yaml:",inline"`
		}
		err := value.Decode(&feature)
		_, isElsewhere := feature.Rest[notInFile+"enabled"]
		return err == nil && !bool(feature.Enabled) && !isElsewhere
	case "tls_sans":
		var lists unknownFields
		isSet := func(list yaml.Node) bool { return !isEmpty(&list) }
		return value.Decode(&lists) == nil && !slices.ContainsFunc(slices.Collect(maps.Values(lists)), isSet)
	}
	return false
}

// isEmpty reports whether a value is missing, null or an empty collection.
func isEmpty(n *yaml.Node) bool {
	n = followAlias(n)
	isEmptyCollection := n.Kind != yaml.ScalarNode && len(n.Content) == 0
	return n.Kind == 0 || n.Tag == "!!null" || isEmptyCollection
}
