package foreign

import (
	"regexp"
	"regexp/syntax"
	"slices"
)

// Other proxies search for a regular expression anywhere in a path or a value. In meshgw, it must match the whole text.
// The functions in this file recognize valid patterns that were probably written for a search.

// hiddenFiles matches a regular expression such as /\.git or (?i)/\.(git|svn).
var hiddenFiles = regexp.MustCompile(`^(\(\?i\))?/\\\.(\w*|\((\?:)?[\w|]+\))/?$`)

// anyDirectory matches a regular expression that begins with /.* or /.+, and so applies to every directory.
var anyDirectory = regexp.MustCompile(`^(\(\?i\))?/\.[*+]`)

// kindOfFile matches a regular expression for files with some extension, such as /uploads/.*\.php, or for hidden files.
var kindOfFile = regexp.MustCompile(`\.[*+]\\?\.|[/(|:]\\\.|/\)\\\.`)

// anyHiddenFile matches the regular expressions /\..* and /\.ht.*, which are for files that any directory can have.
var anyHiddenFile = regexp.MustCompile(`^(\(\?i\))?/\\\.(ht)?\.[*+]$`)

// afterAnyText matches a regular expression that begins with .*. Its group is the rest of the expression.
var afterAnyText = regexp.MustCompile(`^(?:\(\?i\))?\.\*(.+)$`)

// LooksLikeSearch reports whether a pattern seems to be meant for any part of a path, as in nginx's location ~ /\.ht.
// Such a pattern is plain text, which needs no regular expression, or a choice of hidden files.
func LooksLikeSearch(pattern string) bool {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return false
	}
	return hiddenFiles.MatchString(pattern) || (parsed.Op == syntax.OpLiteral && parsed.Flags&syntax.FoldCase == 0)
}

// IsFixedText reports whether an alternative of a pattern is a choice of fixed texts that does not end with $, such as
// (bot|spider).
func IsFixedText(pattern string) bool {
	return hasAlternative(pattern, func(re *syntax.Regexp) bool { return !repeats(re) && !endsWithAnchor(re) })
}

// LacksEnd reports whether an alternative of a pattern is a choice of fixed texts, one of which stops where a name would
// follow, such as /(config|tmp)/ or (^|/)\. do. A choice of complete paths, such as /(login|logout), lacks nothing.
// The pattern may begin with .*, as .*/private/ does. The pattern .*/ is complete, because it selects all directories.
func LacksEnd(pattern string) bool {
	if groups := afterAnyText.FindStringSubmatch(pattern); groups != nil && groups[1] != "/" {
		pattern = groups[1]
	}
	if pattern == `/\.ht` || pattern == `/\.git` {
		return true
	}
	return hasAlternative(pattern, func(re *syntax.Regexp) bool { return !repeats(re) && endsBeforeName(re) })
}

// LacksBeginning reports whether an alternative of a pattern begins in the middle of a path, such as (?i)setup\.php.
// It also reports a pattern for a kind of file that ends with $ but begins with neither ^ nor .*, such as
// /uploads/.*\.php$. Only a search needs the $, and a search would also find such files in other directories.
// A pattern for all hidden files is reported even without the $.
func LacksBeginning(pattern string) bool {
	if anyHiddenFile.MatchString(pattern) {
		return true
	}
	isForFiles := kindOfFile.MatchString(pattern) && !anyDirectory.MatchString(pattern)
	return hasAlternative(pattern, func(re *syntax.Regexp) bool {
		return beginsWithoutSlash(re) ||
			(isForFiles && endsWithAnchor(re) && !reachesBeginning(re))
	})
}

// hasAlternative reports whether test is true for one of the outermost alternatives of a pattern.
func hasAlternative(pattern string, test func(*syntax.Regexp) bool) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return false
	}
	for re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	if re.Op == syntax.OpAlternate {
		return slices.ContainsFunc(re.Sub, test)
	}
	return test(re)
}

func repeats(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar ||
		re.Op == syntax.OpPlus ||
		re.Op == syntax.OpRepeat ||
		slices.ContainsFunc(re.Sub, repeats)
}

// endsWithAnchor reports whether each branch of re ends with $.
func endsWithAnchor(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return endsWithAnchor(re.Sub[len(re.Sub)-1])
	case syntax.OpAlternate:
		return all(re.Sub, endsWithAnchor)
	}
	return re.Op == syntax.OpEndText || re.Op == syntax.OpEndLine
}

// endsBeforeName reports whether a branch of re ends with a slash or a dot.
func endsBeforeName(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return endsBeforeName(re.Sub[len(re.Sub)-1])
	case syntax.OpAlternate:
		return slices.ContainsFunc(re.Sub, endsBeforeName)
	}
	return re.Op == syntax.OpLiteral && slices.Contains([]rune("/."), re.Rune[len(re.Rune)-1])
}

// beginsWithoutSlash reports whether a branch of re begins with one character that is not written as a slash.
func beginsWithoutSlash(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return beginsWithoutSlash(re.Sub[0])
	case syntax.OpAlternate:
		return slices.ContainsFunc(re.Sub, beginsWithoutSlash)
	case syntax.OpLiteral:
		return re.Rune[0] != '/'
	}
	return re.Op == syntax.OpCharClass || re.Op == syntax.OpAnyCharNotNL
}

// reachesBeginning reports whether each branch of re begins with ^, .* or .+.
func reachesBeginning(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return reachesBeginning(re.Sub[0])
	case syntax.OpAlternate:
		return all(re.Sub, reachesBeginning)
	case syntax.OpStar, syntax.OpPlus:
		return re.Sub[0].Op == syntax.OpAnyChar || re.Sub[0].Op == syntax.OpAnyCharNotNL
	}
	return re.Op == syntax.OpBeginText || re.Op == syntax.OpBeginLine
}

func all(list []*syntax.Regexp, test func(*syntax.Regexp) bool) bool {
	return !slices.ContainsFunc(list, func(re *syntax.Regexp) bool { return !test(re) })
}
