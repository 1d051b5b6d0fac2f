package message

import (
	"bytes"
	"net/url"
)

// This file finds, removes and masks the parameters of a raw query. It compares decoded names, and leaves the other
// parameters exactly as the client has written them. No function modifies its arguments.

// SplitQuery returns a query without the parameters whose names match, and a query with only those parameters. If no name
// matches, it returns query and nil without copying.
func SplitQuery(query []byte, matches func(name []byte) bool) (others, matching []byte) {
	if !has(query, matches) {
		return query, nil
	}
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		if matches(nameOf(pair)) {
			matching = append(append(matching, '&'), pair...)
		} else {
			others = append(append(others, '&'), pair...)
		}
	}
	return bytes.TrimPrefix(others, []byte("&")), matching[1:]
}

// QueryValue returns the decoded value of the first parameter with a name, and the number of such parameters.
func QueryValue(query []byte, name string) (value []byte, count int) {
	for rest := query; len(rest) > 0; {
		var pair []byte
		pair, rest = CutByte(rest, '&')
		if string(nameOf(pair)) != name {
			continue
		}
		count++
		if count == 1 {
			_, value = CutByte(pair, '=')
		}
	}
	return decode(value), count
}

// MaskQuery returns a URL or a request target in which the parameters whose names match have the value REDACTED.
func MaskQuery(address []byte, matches func(name []byte) bool) []byte {
	path, query := CutByte(address, '?')
	if !has(query, matches) {
		return address
	}
	masked := bytes.Clone(path)
	separator := byte('?')
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		masked = append(masked, separator)
		separator = '&'
		if matches(nameOf(pair)) {
			name, _ := CutByte(pair, '=')
			masked = append(append(masked, name...), "=REDACTED"...)
		} else {
			masked = append(masked, pair...)
		}
	}
	return masked
}

func has(query []byte, matches func(name []byte) bool) bool {
	for rest := query; len(rest) > 0; {
		var pair []byte
		pair, rest = CutByte(rest, '&')
		if matches(nameOf(pair)) {
			return true
		}
	}
	return false
}

func nameOf(pair []byte) []byte {
	name, _ := CutByte(pair, '=')
	return decode(name)
}

// decode decodes text as forms are decoded. It returns text with a malformed escape unchanged.
func decode(text []byte) []byte {
	if !bytes.ContainsAny(text, "%+") {
		return text
	}
	decoded, err := url.QueryUnescape(string(text))
	if err != nil {
		return text
	}
	return []byte(decoded)
}
