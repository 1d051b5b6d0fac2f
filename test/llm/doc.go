// Package llm tests token limits on three nodes, with llama.cpp's server, a mock of the paid providers and the official
// JavaScript SDKs. Its tests have the build tag llm. Run them with `make test-llm`. They install llama-server with
// micromamba unless it is in PATH.
package llm
