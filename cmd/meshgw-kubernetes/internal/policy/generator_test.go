package policy_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy/policykeys"
)

// object is a JSON object: a schema, or a part of it.
type object = map[string]any

// definition returns the custom resource definition.
func definition() object {
	spec := object{
		"type": "object", "required": []any{"targetRefs"},
		"properties": object{
			"targetRefs": object{
				"type": "array", "minItems": 1, "maxItems": 16, "description": "The objects in the same namespace that the settings apply to. The nearest Policy applies: that of the route, or else that of the listener, or else that of the Gateway. Only auth, allow and deny are inherited from the others. If two Policies have the same target, the older one wins.",
				"items": object{"type": "object", "required": []any{"group", "kind", "name"}, "properties": object{
					"group":       object{"type": "string", "enum": []any{"", "gateway.networking.k8s.io"}},
					"kind":        object{"type": "string", "enum": []any{"Gateway", "HTTPRoute", "GRPCRoute", "TCPRoute", "TLSRoute", "Service"}},
					"name":        object{"type": "string", "minLength": 1, "maxLength": 253},
					"sectionName": object{"type": "string", "minLength": 1, "maxLength": 253, "description": "The name of one listener of the Gateway. Without it, the Policy applies to all listeners."},
				}},
			},
			"route": routeSchema(), "upstream": definitions().pick("Upstream", policykeys.Upstream()),
			"inheritAuth": object{"type": "boolean", "description": "Whether the Gateway's routes keep the auth (with satisfy and tenants), allow and deny of this Policy, each unless a nearer Policy sets it. Default: true."},
		},
		"x-kubernetes-validations": []any{object{
			"rule":    "self.targetRefs.all(t, t.kind == 'Service' ? !has(self.route) : !has(self.upstream)) && (has(self.route) || has(self.upstream))",
			"message": "expected upstream for a Service, and route for all others",
		}, object{
			"rule":    "self.targetRefs.all(t, t.kind == 'Gateway' || !has(t.sectionName) && !has(self.inheritAuth))",
			"message": "sectionName and inheritAuth are only for Gateways",
		}},
	}
	return object{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": object{"name": "policies." + policy.Group, "labels": object{"gateway.networking.k8s.io/policy": "Inherited"}},
		"spec": object{
			"group": policy.Group, "scope": "Namespaced", "names": object{"kind": policy.Kind, "listKind": policy.Kind + "List", "plural": "policies", "singular": "policy", "categories": []any{"gateway-api"}},
			"versions": []any{object{
				"name": policy.Version, "served": true, "storage": true, "subresources": object{"status": object{}},
				"schema": object{"openAPIV3Schema": object{
					"type": "object", "required": []any{"spec"}, "description": "Settings of meshgw for which the Gateway API has no field",
					"properties": object{"spec": spec, "status": object{"type": "object", "x-kubernetes-preserve-unknown-fields": true}},
				}},
			}},
		},
	}
}

// routeSchema returns the schema of a Policy's route section. Unlike in a route file, limits are defined inline, and
// Services and Secrets are object references.
func routeSchema() object {
	d := definitions()
	route := d.pick("Route", policykeys.Route())
	reference := func(more object) object {
		all := object{"name": object{"type": "string", "minLength": 1}, "namespace": object{"type": "string", "description": "default: that of the Policy; another one needs a ReferenceGrant"}}
		maps.Copy(all, more)
		return object{"type": "object", "required": append([]any{"name"}, anys(slices.Sorted(maps.Keys(more)))...), "properties": all}
	}
	limit := d.without("Limit", "name", "descriptor", "tenant_rates", "plan_rates", "plan_overage")
	delete(limit, "required")
	jwt := d.without("JWT", "secret", "ca", "discovery_url", "tenant_claim") // they could name a file of the nodes, or any tenant
	jwt["description"] = strings.TrimSuffix(jwt["description"].(string), " Set `issuer`, `jwks` or `secret` to say where the keys come from.")
	jwt["required"] = []any{"jwks", "algorithms"}
	algorithms := jwt["properties"].(object)["algorithms"].(object)
	algorithms["description"] = "The signature algorithms that are accepted."
	algorithms["items"].(object)["enum"] = slices.DeleteFunc(algorithms["items"].(object)["enum"].([]any), func(name any) bool { return strings.HasPrefix(name.(string), "HS") })
	jwt["properties"].(object)["jwks"] = object{"type": "string", "pattern": "^https://", "description": "URL of the issuer's key set"}
	forward := d.without("ForwardAuth", "url")
	forward["required"] = []any{"service"}
	forward["properties"].(object)["service"] = reference(object{"port": object{"type": "integer", "minimum": 1, "maximum": 65535}})
	forward["properties"].(object)["path"] = object{"type": "string", "pattern": "^/", "description": "that the service is asked by, default /"}
	withClient := func(name string, required ...any) object {
		// The other keys could name a file of the nodes, a plain HTTP service, the hosts of another namespace, or any tenant.
		method := d.without(name, "client_secret", "ca", "discovery_url", "cookie_domain", "tenant_claim")
		method["required"] = append([]any{"issuer", "client_id"}, required...)
		secret := reference(nil)
		secret["description"] = "a Secret whose key client-secret has the client's secret"
		method["properties"].(object)["secret"] = secret
		method["properties"].(object)["issuer"] = object{"type": "string", "pattern": "^https://", "description": "the provider's issuer URL"}
		return method
	}
	page := d.without("ErrorPage", "upstream", "request_headers", "use_page_status") // upstreams of the table belong to all namespaces
	page["required"] = []any{"body"}
	route["properties"].(object)["error_pages"].(object)["items"] = page
	maps.Copy(route["properties"].(object), object{
		"limits": object{"type": "array", "items": limit, "description": "all of them hold, over the whole mesh"},
		"auth": object{
			"type": "array", "description": "one of them must accept the request; none = no authentication",
			"items": object{"type": "object", "minProperties": 1, "maxProperties": 1, "properties": object{
				"jwt": jwt, "api_key": d.without("APIKey", "scopes"), "forward": forward, "mtls": object{"type": "object", "description": "a client certificate: mtls: {}"},
				"login": withClient("Login"), "introspect": withClient("Introspect", "secret"),
				"basic": object{"type": "object", "required": []any{"secret"}, "properties": object{"secret": reference(nil)}, "description": "the users of a Secret: its key auth has lines of USER:HASH, as htpasswd -B writes them"},
			}},
		},
	})
	return route
}

func anys(all []string) (out []any) {
	for _, s := range all {
		out = append(out, s)
	}
	return out
}

// types are the types of a route file, by name.
type types object

func definitions() types {
	var schema struct {
		Types types `json:"$defs"`
	}
	if err := json.Unmarshal(routetable.Schema(), &schema); err != nil {
		panic(err) // it is compiled in
	}
	return schema.Types
}

// pick returns a type with some of its keys, none of them required.
func (d types) pick(name string, keys []string) object {
	all := d.without(name)
	maps.DeleteFunc(all["properties"].(object), func(key string, _ any) bool { return !slices.Contains(keys, key) })
	delete(all, "required")
	return all
}

// without returns a type without some of its keys.
func (d types) without(name string, keys ...string) object {
	all := d.structural(d[name].(object))
	for _, key := range keys {
		delete(all["properties"].(object), key)
	}
	return all
}

// structural converts a schema to the structural form that the API server requires, in which each value has one type and
// there are no references. Values cannot refer to environment variables.
func (d types) structural(from object) object {
	var inner object
	if name, isReference := from["$ref"].(string); isReference {
		inner = d[strings.TrimPrefix(name, "#/$defs/")].(object)
	} else if forms, ok := from["anyOf"].([]any); ok {
		inner = forms[len(forms)-1].(object) // the others are short forms, which only route files have
	}
	if inner != nil {
		to := d.structural(inner)
		if about, ok := from["description"]; ok {
			to["description"] = about
		}
		return to
	}
	to := maps.Clone(from)
	delete(to, "additionalProperties") // the API server prunes unknown fields, or kubectl rejects them
	if pattern, ok := to["pattern"].(string); ok {
		to["pattern"] = strings.Replace(pattern, `|\$\{.*`, "", 1)
	}
	switch several, _ := from["type"].([]any); {
	case from["enum"] != nil:
		to["type"], to["enum"] = "string", slices.DeleteFunc(slices.Clone(from["enum"].([]any)), func(v any) bool { _, isText := v.(string); return !isText })
	case several == nil:
	case from["pattern"] == `^\$\{.*`:
		to["type"] = several[0]
		delete(to, "pattern")
	case from["maximum"] != nil: // a duration, whose only numeric value is 0
		to["type"] = "string"
		delete(to, "minimum")
		delete(to, "maximum")
	case slices.Contains(several, any("integer")):
		delete(to, "type")
		to["x-kubernetes-int-or-string"] = true
	default:
		to["type"] = "string"
	}
	if items, ok := from["items"].(object); ok {
		to["items"] = d.structural(items)
	}
	if values, ok := from["additionalProperties"].(object); ok {
		to["additionalProperties"] = d.structural(values)
	}
	if properties, ok := from["properties"].(object); ok {
		all := object{}
		for key, of := range properties {
			all[key] = d.structural(of.(object))
		}
		to["properties"] = all
	}
	return to
}
