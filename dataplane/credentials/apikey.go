// Package credentials finds the credentials in a request, names a stored API key without revealing it, and writes the
// challenges for bearer tokens. ClaimRules decide whether verified claims meet the requirements of a route.
package credentials

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/auth"

	"github.com/meshgw/meshgw/routetable"
)

// FindKey returns the key that a request has for a compiled method, and the number of such keys. A key that is both in
// the header and in the query counts once.
func FindKey(method *routetable.APIKey, fields []message.Field, query []byte) (key []byte, count int) {
	key, count = message.Named(fields, method.Header)
	if method.Query == "" {
		return key, count
	}
	queryKey, queryCount := message.QueryValue(query, method.Query)
	switch {
	case count == 0:
		return queryKey, queryCount
	case queryCount == 1 && isSameKey(method, key, queryKey):
		return key, count
	}
	return key, count + queryCount
}

func isSameKey(method *routetable.APIKey, inHeader, inQuery []byte) bool {
	if token, ok := auth.Bearer(inHeader); ok && method.Header == "authorization" {
		inHeader = token
	}
	return bytes.Equal(inHeader, inQuery)
}

// KeyInPlaceOf returns the key that a query has in place of a header, or nil. header is in lower case.
func KeyInPlaceOf(header string, rule *routetable.CompiledRoute, query []byte) []byte {
	for i := range rule.Auth {
		method := rule.Auth[i].APIKey
		if method == nil || method.Header != header || method.Query == "" {
			continue
		}
		if key, count := message.QueryValue(query, method.Query); count > 0 {
			return key
		}
	}
	return nil
}

// PassedKeys returns the parameters of a query that the rule passes on to its upstream with pass_query.
func PassedKeys(rule *routetable.CompiledRoute, query []byte) []byte {
	_, passed := message.SplitQuery(query, rule.PassesQueryKey)
	return passed
}
