// Package ingress says what a mesh should have so that the Ingresses of a cluster are served as ingress-nginx serves
// them, and what will be different. Translator.Add adds it to the plan of package derive.
//
// server.go sorts Ingresses by host and path, path.go says which requests a path gets. translation.go turns a path
// into routes, with a file for each subject: guard.go for who is let in, upstream.go for Services, headers.go,
// traffic.go, snippet.go; part.go and rank.go for the paths that snippets name. config.go and annotations.go have what ingress-nginx can be told, listener.go the ports.
//
// What is not translated is a Note. Where it may decide who is let in, the path answers 503.
//
// The package is pure: it talks to nobody, and reads no clock.
package ingress
