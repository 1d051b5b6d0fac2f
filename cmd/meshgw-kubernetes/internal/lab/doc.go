// Package lab tests meshgw-kubernetes against a real Kubernetes API server. It uses no containers: each pod is a process
// in its own network namespace. The tests need root and the programs that scripts/integration/test-kubernetes installs.
//
// lab_test.go starts the lab from these parts:
//
//   - namespace_test.go sets up the network, and apiserver_test.go runs the API server.
//   - kubelet_test.go runs the pods, and balancer_test.go gives Services their addresses.
//   - mesh_test.go runs the nodes and the controllers, and door_test.go connects the controllers to the API server.
//
// suite_test.go runs the Gateway API conformance suite. faults_test.go injects failures, and figures_test.go measures
// rollouts and a large cluster. Both use the sample application in shop_test.go. clusters_test.go adds a second API
// server, for failover between clusters.
package lab
