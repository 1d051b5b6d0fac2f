package textfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// TypeErrors returns the errors of the YAML decoder about values that do not fit their fields, in words
// for the author of the text. It returns nil if err is another error.
func TypeErrors(err error) (all []*Error) {
	var found []*yaml.LoadError
	if list, ok := errors.AsType[*yaml.LoadErrors](err); ok {
		found = list.Errors
	} else if one, ok := errors.AsType[*yaml.LoadError](err); ok {
		found = []*yaml.LoadError{one}
	}
	for _, e := range found {
		wrong := &Error{Line: e.Mark.Line, Column: e.Mark.Column, Cause: e.Message}
		if m := wrongType.FindStringSubmatch(e.Message); m != nil {
			wrong.Cause = "expected " + wantedType(m[3]) + ", got " + foundType(m[1], m[2])
		} else if m := unknownField.FindStringSubmatch(e.Message); m != nil {
			wrong.Cause = "unknown key " + m[1]
			wrong.UnknownKey = m[1]
		}
		all = append(all, wrong)
	}
	return all
}

// wrongType matches how the decoder says that a value has another type than its field.
var wrongType = regexp.MustCompile("^cannot construct !!(\\w+)(?: `(.*)`)? into (.*)$")

// unknownField matches how it says that a mapping has a key that is not expected.
var unknownField = regexp.MustCompile(`^field (\S+) not found in type `)

func wantedType(goType string) string {
	switch {
	case goType == "bool":
		return "true or false"
	case goType == "string":
		return "a text"
	case strings.HasPrefix(goType, "[]"):
		return "a list"
	case strings.HasPrefix(goType, "int"), strings.HasPrefix(goType, "float"):
		return "a number"
	}
	return "a mapping"
}

func foundType(tag, value string) string {
	switch tag {
	case "seq":
		return "a list"
	case "map":
		return "a mapping"
	case "str":
		return fmt.Sprintf("the text %q", value)
	}
	return value
}
