// Package traffic reports on the requests of one node or of the whole mesh.
//
// Reports (traffic.go) has the current request rates, and the history of the last hour (history_report.go). A History
// (history.go) keeps a node's statistics for that hour, in steps of 30 s and in bounded memory. EndpointReports
// (endpoints.go) has the requests, errors and latency of each endpoint. A RequestLister searches the records of
// recent requests: requests_list.go lists the requests that match a filter, and requests_rejected.go counts whom the
// limits reject.
package traffic
