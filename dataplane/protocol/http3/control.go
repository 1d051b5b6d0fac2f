package http3

import (
	"bufio"
	"errors"
	"io"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
)

// The types of unidirectional streams (RFC 9114, section 6.2, and RFC 9204, section 4.2).
const (
	controlStream = 0x0
	pushStream    = 0x1
	encoderStream = 0x2
	decoderStream = 0x3
)

const (
	settingMaxFieldSectionSize = 0x6

	maxSettings   = 1 << 10 // bytes of a SETTINGS frame; clients send fewer than 100
	controlBuffer = 64      // bytes; these streams carry little, and stay open as long as the connection
)

// sendSettings opens the control stream. The settings leave QPACK's dynamic table and extended CONNECT off.
func (c *Conn) sendSettings() (err error) {
	if c.control, err = c.quic.OpenUniStream(); err != nil {
		return err
	}
	headLimit := uint64(c.listener.cfg.HeadLimit)
	settings := appendFrame([]byte{controlStream}, frameSettings, settingMaxFieldSectionSize, headLimit)
	return c.control.TryWriteAll(settings)
}

// sendGoAway announces that the requests from the given stream on will not be served.
func (c *Conn) sendGoAway(from quic.StreamID) {
	// A client that accepts no data only sees the close.
	_ = c.control.TryWriteAll(appendFrame(nil, frameGoAway, uint64(from)))
}

// acceptUnidirectional reads the client's unidirectional streams until the connection ends.
func (c *Conn) acceptUnidirectional() {
	for {
		stream, err := c.quic.AcceptUniStream(c.quic.Context())
		if err != nil {
			return
		}
		c.running.Go(func() {
			defer stream.ReleaseStreamCredit()
			c.closeAfter(c.readUnidirectional(stream))
		})
	}
}

func (c *Conn) readUnidirectional(stream *quic.ReceiveStream) error {
	in := bufio.NewReaderSize(controlReader{conn: c, stream: stream}, controlBuffer)
	kind, err := quicvarint.Read(in)
	switch {
	case err != nil:
		return err
	case kind > decoderStream:
		stream.CancelRead(streamCreationError.forStream())
		return nil
	case kind == pushStream, c.hasStream[kind].Swap(true):
		return connError(streamCreationError)
	case kind == controlStream:
		err = readControl(&frameReader{in: in})
	case kind == encoderStream:
		err = readEncoder(in)
	default:
		err = readDecoder(in)
	}
	if _, isReset := errors.AsType[*quic.StreamError](err); isReset || errors.Is(err, io.EOF) {
		return connError(closedCriticalStream)
	}
	return err
}

// readControl reads the client's control stream until it fails. No setting or frame of a client affects a server
// that neither pushes nor uses the dynamic table, so they are only checked.
func readControl(r *frameReader) error {
	if err := readSettings(r); err != nil {
		return err
	}
	goAway := uint64(quicvarint.Max)
	maxPushID := uint64(0)
	for {
		err := r.next()
		switch {
		case err != nil:
		case isExtension(r.kind):
			err = r.skip()
		case r.kind == frameGoAway:
			goAway, err = readID(r, 0, goAway)
		case r.kind == frameMaxPushID:
			maxPushID, err = readID(r, maxPushID, quicvarint.Max)
		case r.kind == frameCancelPush: // no push was promised
			err = connError(idError)
		default:
			err = connError(frameUnexpected)
		}
		if err != nil {
			return err
		}
	}
}

// readID reads a frame that consists of one number, which must be within the given range.
func readID(r *frameReader, lowest, highest uint64) (uint64, error) {
	if r.remaining > uint64(quicvarint.Len(quicvarint.Max)) {
		return 0, connError(frameError)
	}
	payload, err := r.readPayload()
	if err != nil {
		return 0, err
	}
	id, size, err := quicvarint.Parse(payload)
	switch {
	case err != nil || size != len(payload):
		return 0, connError(frameError)
	case id < lowest || id > highest:
		return 0, connError(idError)
	}
	return id, nil
}

// readEncoder reads QPACK's encoder stream until it fails. Without a dynamic table, the only valid instruction sets the
// capacity to zero (RFC 9204, section 4.3).
func readEncoder(in io.ByteReader) error {
	const zeroCapacity = 0x20
	for {
		switch instruction, err := in.ReadByte(); {
		case err != nil:
			return err
		case instruction != zeroCapacity:
			return connError(encoderStreamError)
		}
	}
}

// readDecoder reads QPACK's decoder stream until it fails. Without a dynamic table, the only valid instruction cancels a
// stream (RFC 9204, section 4.4).
func readDecoder(in io.ByteReader) error {
	const cancel, idBits, moreBit = 0x40, 0x3f, 0x80
	for isWithinID := false; ; {
		switch b, err := in.ReadByte(); {
		case err != nil:
			return err
		case isWithinID:
			isWithinID = b&moreBit != 0
		case b&^idBits == cancel:
			isWithinID = b&idBits == idBits
		default:
			return connError(decoderStreamError)
		}
	}
}

func readSettings(r *frameReader) error {
	switch err := r.next(); {
	case err != nil:
		return err
	case r.kind != frameSettings:
		return connError(missingSettings)
	case r.remaining > maxSettings:
		return connError(excessiveLoad)
	}
	payload, err := r.readPayload()
	if err != nil {
		return err
	}
	for isName := true; len(payload) > 0 || !isName; isName = !isName {
		number, size, err := quicvarint.Parse(payload)
		if err != nil {
			return connError(frameError)
		}
		isReserved := number == 0 || (2 <= number && number <= 5) // HTTP/2 uses these settings
		if isName && isReserved {
			return connError(settingsError)
		}
		payload = payload[size:]
	}
	return nil
}
