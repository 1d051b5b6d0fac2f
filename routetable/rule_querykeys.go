package routetable

import "slices"

// HasQueryKeys reports whether the rule reads API keys from the query.
func (r *CompiledRoute) HasQueryKeys() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.queryKey() != "" })
}

// IsQueryKey reports whether the rule reads an API key from the query parameter with a decoded name.
func (r *CompiledRoute) IsQueryKey(name []byte) bool {
	return len(name) > 0 && slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.queryKey() == string(name) })
}

// PassesQueryKey is like IsQueryKey, but only for the parameters that the upstream gets.
func (r *CompiledRoute) PassesQueryKey(name []byte) bool {
	isPassed := func(a Auth) bool { return a.queryKey() == string(name) && a.APIKey.PassQuery }
	return len(name) > 0 && slices.ContainsFunc(r.Auth, isPassed)
}

// HasQueryKeys reports whether any rule reads API keys from the query.
func (t *Table) HasQueryKeys() bool { return len(t.queryKeys) > 0 }

// IsQueryKey reports whether any rule reads an API key from the query parameter with a decoded name.
func (t *Table) IsQueryKey(name []byte) bool { return t.queryKeys[string(name)] }

// queryKey returns the query parameter from which the method reads an API key, or "".
func (a *Auth) queryKey() string {
	if a.APIKey == nil {
		return ""
	}
	return a.APIKey.Query
}

func queryKeysOf(rules []*CompiledRoute) map[string]bool {
	names := map[string]bool{}
	for _, r := range rules {
		for i := range r.Auth {
			if name := r.Auth[i].queryKey(); name != "" {
				names[name] = true
			}
		}
	}
	return names
}
