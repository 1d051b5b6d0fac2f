// Package lab tests meshgw-kubernetes against a real Kubernetes API, without containers: pods are processes, each in a
// network namespace of its own. It needs root, and the programs that scripts/test-kubernetes installs.
//
// lab_test.go starts it: namespace_test.go has its network, apiserver_test.go the API server, kubelet_test.go the pods,
// balancer_test.go the addresses of Services, mesh_test.go the nodes and the controllers, door_test.go the way of these
// to the API server.
//
// suite_test.go runs the official suite of the Gateway API, faults_test.go breaks the cluster, figures_test.go has
// rollouts and a large cluster. These two use shop_test.go.
package lab
