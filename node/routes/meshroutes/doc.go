// Package meshroutes changes the route table in the ways that involve all nodes. The admin API calls its type Routes.
//
// Read check.go first. It asks all nodes whether they could serve a change, before the change is applied. trials.go
// begins and ends trials. trials_default.go turns an ordinary change into a trial if the route table asks for that.
// explain.go asks all nodes which route they would choose for a request.
package meshroutes
