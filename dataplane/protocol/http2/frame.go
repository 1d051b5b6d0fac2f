package http2

import (
	"encoding/binary"
	"fmt"
)

// Frame types and flags (RFC 9113, section 6).
const (
	frameData = iota
	frameHeaders
	framePriority
	frameRSTStream
	frameSettings
	framePushPromise
	framePing
	frameGoAway
	frameWindowUpdate
	frameContinuation

	flagEndStream  = 1
	flagAck        = 1
	flagEndHeaders = 4
	flagPadded     = 8
	flagPriority   = 32
)

// Sizes in bytes.
const (
	frameHead = 9
	// maxFrame is the largest payload. It is the smallest limit that HTTP/2 allows, since a large frame delays others.
	maxFrame      = 16 << 10
	defaultWindow = 65535
	maxWindow     = 1<<31 - 1
)

// Settings (RFC 9113, section 6.5.2, and RFC 8441).
const (
	settingTableSize       = 1
	settingEnablePush      = 2
	settingStreams         = 3
	settingWindow          = 4
	settingFrameSize       = 5
	settingHeadLimit       = 6
	settingExtendedConnect = 8
)

// Code is an error code of HTTP/2 (RFC 9113, section 7).
type Code uint32

// The codes.
const (
	NoError Code = iota
	ProtocolError
	InternalError
	FlowControlError
	SettingsTimeout
	StreamClosed
	FrameSizeError
	RefusedStream
	Cancel
	CompressionError
	ConnectError
	EnhanceYourCalm
	InadequateSecurity
	HTTP11Required
)

// String returns the code's name in lower case.
func (c Code) String() string {
	names := [...]string{
		"no_error", "protocol_error", "internal_error", "flow_control_error", "settings_timeout", "stream_closed",
		"frame_size_error", "refused_stream", "cancel", "compression_error", "connect_error", "enhance_your_calm",
		"inadequate_security", "http_1_1_required",
	}
	if int(c) < len(names) {
		return names[c]
	}
	return fmt.Sprintf("error %d", uint32(c))
}

// frame is the header of a frame.
type frame struct {
	length int
	kind   byte
	flags  byte
	stream uint32
}

func (f frame) has(flag byte) bool { return f.flags&flag != 0 }

func parseFrame(b []byte) frame {
	return frame{
		length: int(b[0])<<16 | int(b[1])<<8 | int(b[2]),
		kind:   b[3],
		flags:  b[4],
		stream: binary.BigEndian.Uint32(b[5:]) & maxWindow,
	}
}

// appendFrame appends the header of a frame.
func appendFrame(b []byte, length int, kind, flags byte, stream uint32) []byte {
	b = append(b, byte(length>>16), byte(length>>8), byte(length), kind, flags)
	return binary.BigEndian.AppendUint32(b, stream)
}

func appendWindowUpdate(b []byte, stream, more uint32) []byte {
	return binary.BigEndian.AppendUint32(appendFrame(b, 4, frameWindowUpdate, 0, stream), more)
}

func appendReset(b []byte, stream uint32, code Code) []byte {
	return binary.BigEndian.AppendUint32(appendFrame(b, 4, frameRSTStream, 0, stream), uint32(code))
}

func appendGoAway(b []byte, last uint32, code Code) []byte {
	b = binary.BigEndian.AppendUint32(appendFrame(b, 8, frameGoAway, 0, 0), last)
	return binary.BigEndian.AppendUint32(b, uint32(code))
}

func appendPing(b []byte, ack bool, data []byte) []byte {
	flags := byte(0)
	if ack {
		flags = flagAck
	}
	return append(appendFrame(b, 8, framePing, flags, 0), data...)
}

// setting is one pair of a SETTINGS frame.
type setting struct {
	id    uint16
	value uint32
}

func appendSettings(b []byte, settings ...setting) []byte {
	b = appendFrame(b, 6*len(settings), frameSettings, 0, 0)
	for _, s := range settings {
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(b, s.id), s.value)
	}
	return b
}

// appendHeaders appends a header block, in as many frames as needed.
func appendHeaders(b []byte, stream uint32, block []byte, end bool) []byte {
	kind := byte(frameHeaders)
	flags := byte(0)
	if end {
		flags = flagEndStream
	}
	for {
		n := min(len(block), maxFrame)
		if n == len(block) {
			flags |= flagEndHeaders
		}
		b = append(appendFrame(b, n, kind, flags, stream), block[:n]...)
		block = block[n:]
		if len(block) == 0 {
			return b
		}
		kind = frameContinuation
		flags = 0
	}
}

// unpad returns the payload of a frame without its padding.
func unpad(f frame, p []byte) ([]byte, error) {
	if !f.has(flagPadded) {
		return p, nil
	}
	if len(p) == 0 || int(p[0]) > len(p)-1 {
		return nil, connError{ProtocolError, "padding"}
	}
	return p[1 : len(p)-int(p[0])], nil
}
