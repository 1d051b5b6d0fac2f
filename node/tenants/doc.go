// Package tenants keeps the stored tenants: the customers of an API with their plans and the hashes of their keys. They
// are a replicated state of their own, so that changes of the route table do not touch them.
//
// Read entries.go first, which explains the entries of the state. index.go derives from them what requests look up.
// A change is collected in a draft (draft.go), by the code in signup.go, changes.go, keys.go, expiry.go, quotas.go,
// ownquotas.go, cells.go and import.go. history.go and history_write.go keep the
// dates of plans and own quotas, and pending.go applies the changes that begin later. credits.go has the totals of
// prepaid credits. wait.go has other nodes confirm a change. list.go and export.go read the tenants, and routes.go
// compares them with the route table.
package tenants
