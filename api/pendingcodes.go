package api

// Values of Pending.Code. Later releases may add values.
const (
	PendingHeldBack     = "held_back"      // The object is invalid in this table, or this release does not support it.
	PendingLacksInput   = "lacks_input"    // The route needs credentials or a setting that the node does not have.
	PendingNoListener   = "no_listener"    // No node has a listener of the route.
	PendingAddressInUse = "address_in_use" // Another socket has the listener's address.
	PendingNotOpen      = "not_open"       // The listener could not be opened for another reason.
	PendingSetAside     = "set_aside"      // The change has crashed a node.
	PendingFileInvalid  = "file_invalid"   // The route file cannot be read or applied.
	PendingFileDiffers  = "file_differs"   // The mesh has other objects than the route file.
	PendingNotDeleted   = "not_deleted"    // Objects that were removed from the route file are still served.
	PendingAwaitsNodes  = "awaits_nodes"   // A node could not serve the change of the route file.
	PendingOnTrial      = "on_trial"       // The change of the route file waits for a trial, or a trial has rolled it back.
)

// Values of DriftNode.Code.
const (
	DriftNotReceived = "not_received" // The newest route table has not reached the node yet.
	DriftUnreachable = "unreachable"  // The node has failed or is cut off.
	DriftNotServed   = "not_served"   // The node has the newest route table, but cannot serve all of it.
)

// Values of Endpoint.RuledOutBy.
const (
	RuledOutByHealthCheck = "health_check" // The endpoint fails the health checks of its region.
	RuledOutByBreaker     = "breaker"      // The nodes of its region have opened their circuit breakers.
)
