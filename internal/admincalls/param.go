package admincalls

import (
	"errors"
	"strconv"

	"github.com/meshgw/meshgw/internal/text/values"
)

// The places of a parameter, as OpenAPI names them.
const (
	InQuery  = "query"
	InPath   = "path"
	InHeader = "header"
)

// Param is a parameter of a call.
type Param struct {
	Name     string
	In       string
	Type     string // The type in JSON Schema.
	About    string // A parameter without this text is accepted, but not described.
	Since    string // The release that added the parameter, if that was later than the call and 0.10.0.
	Required bool   // This only describes the parameter. The handler reports that it is missing.
	Check    func(value string) error
}

// Text declares a query parameter with any value.
func Text(name, about string) Param {
	return Param{Name: name, In: InQuery, Type: "string", About: about}
}

// Required declares a query parameter that the call needs.
func Required(name, about string) Param {
	return Param{Name: name, In: InQuery, Type: "string", About: about, Required: true}
}

// List declares a query parameter that can be repeated.
func List(name, about string) Param {
	return Param{Name: name, In: InQuery, Type: "array", About: about}
}

// Boolean declares a query parameter for Query.Bool.
func Boolean(name, about string) Param {
	return Param{Name: name, In: InQuery, Type: "boolean", About: about, Check: func(value string) error {
		if _, err := strconv.ParseBool(value); err != nil {
			return errors.New("must be 1, 0, true or false")
		}
		return nil
	}}
}

// Integer declares a query parameter for Query.Int.
func Integer(name, about string) Param {
	return Param{Name: name, In: InQuery, Type: "integer", About: about, Check: func(value string) error {
		if _, err := strconv.Atoi(value); err != nil {
			return errors.New("want a number")
		}
		return nil
	}}
}

// Duration declares a query parameter for Query.Duration.
func Duration(name, about string) Param {
	return Text(name, about).CheckedBy(func(value string) error {
		_, err := values.ParseDuration(value)
		return err
	})
}

// Path declares a wildcard of the call's pattern.
func Path(name, about string) Param {
	return Param{Name: name, In: InPath, Type: "string", About: about, Required: true}
}

// Header declares a header of the request.
func Header(name, about string) Param {
	return Param{Name: name, In: InHeader, Type: "string", About: about}
}

// Mesh declares the parameter mesh.
func Mesh() Param { return Boolean("mesh", "Asks all nodes instead of only this node.") }

// CheckedBy returns p with a check of its value.
func (p Param) CheckedBy(check func(value string) error) Param {
	p.Check = check
	return p
}

// AddedIn returns p with the release that added it.
func (p Param) AddedIn(release string) Param {
	p.Since = release
	return p
}
