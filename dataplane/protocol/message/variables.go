package message

import "slices"

// Servers in the style of CGI give headers to applications as variables, such as HTTP_X_USER. PHP puts X.User into that
// variable too, and lighttpd does so with any punctuation.

// SharesVariable reports whether such a server may give the headers name and lower to an application in one variable.
// lower must be in lower case.
func SharesVariable(name []byte, lower string) bool {
	if len(name) != len(lower) {
		return false
	}
	for i, c := range name {
		if isAlphanumeric(c) != isAlphanumeric(lower[i]) || (isAlphanumeric(c) && c|0x20 != lower[i]) {
			return false
		}
	}
	return true
}

// ReadsAs is like SharesVariable, but it tells names apart if name has no punctuation other than dashes and underscores.
// A route may copy X-User to X_User on purpose.
func ReadsAs(name []byte, lower string) bool {
	return len(name) == len(lower) &&
		(EqualFold(name, lower) || (SharesVariable(name, lower) && hasUnusualPunctuation(name)))
}

// AppendWithDashes appends name with a dash in place of all its punctuation.
func AppendWithDashes(b, name []byte) []byte {
	for _, c := range name {
		if !isAlphanumeric(c) {
			c = '-'
		}
		b = append(b, c)
	}
	return b
}

func hasUnusualPunctuation(name []byte) bool {
	return slices.ContainsFunc(name, func(c byte) bool { return !isAlphanumeric(c) && c != '-' && c != '_' })
}

func isAlphanumeric(c byte) bool { return ('a' <= c|0x20 && c|0x20 <= 'z') || ('0' <= c && c <= '9') }
