// Package link encodes the header with which a node forwards a request to a node in another region.
//
// The forwarded request already has the form in which the endpoint gets it. The header adds the first
// node's decisions:
//
//	x-meshgw-link: hop=1;node=eu-1;region=eu;upstream=orders;route=r;version=12;tenant=acme;priority=normal;attempt=2;deadline=2950;client=192.0.2.1
//
// The key endpoints=DIGEST identifies the endpoints that the sender's table gives the upstream in the receiver's region.
// While an edit spreads, the two nodes may have different endpoints under one name.
//
// The key trial=REF means that the table on trial serves the request. Such requests are only sent to
// nodes that have that table.
//
// The deadline is in milliseconds from receipt, because the nodes' clocks may differ. Unknown keys from
// newer nodes are ignored. Only mesh link listeners accept the header. Other listeners remove it, as
// they remove all headers that begin with x-meshgw-.
package link
