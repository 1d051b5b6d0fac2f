package routetable

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// featureConfig is the configuration of a feature: a field of Route or Auth that points to a struct
// of another package, routetable/NAMEspec. Both methods name fields by their path below the
// feature's key, and an empty path is the key itself.
type featureConfig interface {
	// Validate reports every mistake in the configuration.
	Validate(report check.Reporter)

	// Secrets calls visit with each value that users with a read-only token must not see. visit may
	// change the value. The method is required even if it is empty, so that no author can forget it.
	Secrets(visit func(field string, value *string))
}

// featureAction is the configuration of a feature that answers the route's requests instead of an upstream.
type featureAction interface{ IsAction() }

// passingAction is a featureAction that can be configured to leave some requests to another action of the route.
type passingAction interface{ PassesRequests() bool }

var routeFeatures, authFeatures = featuresOf[Route](), featuresOf[Auth]()

// featureFields are the fields of T that configure features.
type featureFields[T any] []featureField

type featureField struct {
	key      string // in the route file
	index    int
	isAction bool
}

// featuresOf finds the fields of T that configure features. It panics if such a field breaks the
// contract, so that no test passes with it.
func featuresOf[T any]() (all featureFields[T]) {
	for f := range reflect.TypeFor[T]().Fields() {
		named := f.Type
		for named.Kind() == reflect.Pointer || named.Kind() == reflect.Slice || named.Kind() == reflect.Map {
			named = named.Elem()
		}
		if named.Kind() != reflect.Struct ||
			named.Name() == "" ||
			named.PkgPath() == reflect.TypeFor[Route]().PkgPath() {
			continue
		}
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		// Without omitempty, the field would change the digest of every table.
		isConfig := f.Type.Kind() == reflect.Pointer && f.Type.Implements(reflect.TypeFor[featureConfig]())
		if !isConfig || options != "omitempty" {
			const format = "routetable: the field %s must have the JSON option omitempty, and be a pointer with the methods Validate and Secrets"
			panic(fmt.Sprintf(format, f.Name))
		}
		all = append(all, featureField{
			key:      key,
			index:    f.Index[0],
			isAction: f.Type.Implements(reflect.TypeFor[featureAction]()),
		})
	}
	return all
}

// config returns the configuration that the field has in owner, or nil if the field is not set.
func (f featureField) config(owner any) featureConfig {
	value := reflect.ValueOf(owner).Elem().Field(f.index)
	if value.IsNil() {
		return nil
	}
	return value.Interface().(featureConfig)
}

// path returns the path of a field of the configuration. at is the path of the owner in its route.
func (f featureField) path(at, field string) string {
	return strings.Trim(at+"."+f.key+"."+field, ".")
}

// secrets is eachSecret for the features that are set in owner.
func (all featureFields[T]) secrets(at string, owner *T, replace func(field, value string) string) {
	for _, f := range all {
		if c := f.config(owner); c != nil {
			c.Secrets(func(field string, value *string) {
				if *value != "" {
					*value = replace(f.path(at, field), *value)
				}
			})
		}
	}
}

// appendAll appends a choice for each feature.
func (all featureFields[T]) appendAll(choices []choice, owner *T) []choice {
	for _, f := range all {
		choices = append(choices, choice{f.key, f.config(owner) != nil})
	}
	return choices
}

// appendActions appends a choice for each feature that is an action.
func (all featureFields[T]) appendActions(choices []choice, owner *T) []choice {
	for _, f := range all {
		if f.isAction {
			config := f.config(owner)
			passing, canPass := config.(passingAction)
			choices = append(choices, choice{f.key, config != nil && (!canPass || !passing.PassesRequests())})
		}
	}
	return choices
}

// validate checks the features that are set in owner, whose path in its route is at.
func (all featureFields[T]) validate(at string, owner *T, report check.Reporter) {
	for _, f := range all {
		if c := f.config(owner); c != nil {
			c.Validate(func(field, format string, args ...any) { report(f.path(at, field), format, args...) })
		}
	}
}

// features checks the features of a route.
func (v *validator) features(r *Route) {
	routeFeatures.validate("", r, v.Reporter)
	v.cache(r)
	v.cookieDomains(r)
	v.files(r)
	v.accelRedirect(r)
	v.ineffectiveKeys(r)
	v.escapedInClasses(r)
	for _, action := range routeFeatures.appendActions(nil, r) {
		if action.isSet {
			v.rejectForwardingKeys(r, action.name, "the route sends no requests to an upstream")
		}
	}
}

// rejectForwardingKeys reports the keys that have no effect, because the route's action forwards no request.
func (v *validator) rejectForwardingKeys(r *Route, action, reason string) {
	for _, key := range r.forwardingKeys() {
		if !r.hasOwnError(key) {
			v.errorf(key, "cannot be combined with %s: %s", action, reason)
		}
	}
}
