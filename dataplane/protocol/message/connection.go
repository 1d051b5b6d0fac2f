package message

import "bytes"

// ConnectionOptions appends the members of Connection to tokens.
func ConnectionOptions(tokens [][]byte, fields []Field) [][]byte {
	for i := range fields {
		if fields[i].ID == Connection {
			for option := range ListMembers(fields[i].Value) {
				tokens = append(tokens, option)
			}
		}
	}
	return tokens
}

// ContainsToken reports whether tokens has name, in any case.
func ContainsToken(tokens [][]byte, name []byte) bool {
	for _, t := range tokens {
		if bytes.EqualFold(t, name) {
			return true
		}
	}
	return false
}
