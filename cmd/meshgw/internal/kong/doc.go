// Package kong converts Kong's declarative configuration to meshgw route files. It reads the files of
// Kong's DB-less mode and of decK.
//
// Everything in a file is either converted or reported in a Note. The result must never admit a client
// that Kong rejects, or drop a limit. If the converter cannot be sure of that, the route fails closed: it
// responds with 503, or with 403 to the consumers concerned, and a note gives the reason.
//
// An import has these steps:
//
//  1. read.go decodes the file, and resolve.go links its objects. overrides.go finds the limits that
//     consumer groups put in place of another limit.
//  2. action.go determines what each Kong route does with a request, from its service (service.go,
//     balance.go) and its plugins (plugin.go and the files that it calls). For stored tenants, plans.go and
//     planrates.go then group the consumers by their routes and rates.
//  3. conditions.go turns each Kong route into rules, one for each combination of path and headers.
//  4. order.go, patterns.go and prefixes.go add rules where meshgw would choose a different route than
//     Kong.
//  5. write.go turns the rules into routes.
//
// The package does no I/O.
package kong
