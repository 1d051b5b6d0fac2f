// Package chart tests the Helm chart with Helm against a real Kubernetes API server.
// Run it with scripts/integration/test-chart.
//
// The cluster has no kubelet, so Helm runs without hooks, and pods_test.go runs the StatefulSet's pods as processes.
package chart
