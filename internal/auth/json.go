package auth

import (
	"bytes"
	"encoding/base64"
	"encoding/json"

	josejson "github.com/go-jose/go-jose/v4/json"
)

// parseObject parses a JSON object with case-sensitive names. A duplicate name is an error,
// because two parsers could use different values: this is why it uses the JSON package of
// go-jose.
func parseObject(data []byte) (map[string]json.RawMessage, error) {
	var all map[string]json.RawMessage
	if err := josejson.Unmarshal(data, &all); err != nil || all == nil {
		return nil, ErrMalformed
	}
	return all, nil
}

// parseString parses a JSON string. An absent value is the empty string.
func parseString(value json.RawMessage) (string, error) {
	if value == nil {
		return "", nil
	}
	var text *string
	if json.Unmarshal(value, &text) != nil || text == nil {
		return "", ErrMalformed
	}
	return *text, nil
}

// decodeBase64 decodes base64url without padding. Only the canonical encoding is valid.
func decodeBase64(text []byte) ([]byte, error) {
	out := make([]byte, base64.RawURLEncoding.DecodedLen(len(text)))
	// The decoder ignores line breaks, but no canonical encoding has any.
	if bytes.ContainsAny(text, "\r\n") {
		return nil, ErrMalformed
	}
	n, err := base64.RawURLEncoding.Strict().Decode(out, text)
	if err != nil {
		return nil, ErrMalformed
	}
	return out[:n], nil
}
