package ingress

// IsKnown reports whether the package knows what becomes of an annotation.
func IsKnown(annotation string) bool { return fateOf(annotation, "on").kind != unknown }

// IsTranslated reports whether an annotation has an effect.
func IsTranslated(annotation string) bool { return fateOf(annotation, "on").kind == translated }
