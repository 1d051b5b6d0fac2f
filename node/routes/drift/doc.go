// Package drift tracks how route changes spread. Watch finds the nodes that do not serve the newest
// route table, and Convergence measures the time until all nodes serve an edit.
package drift
