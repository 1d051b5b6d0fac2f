// Package compress compresses responses with gzip and zstd. negotiate.go decides whether the client and
// the response allow compression (RFC 9110, section 12.5.3). compressor.go pools the encoders.
package compress
