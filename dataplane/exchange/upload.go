package exchange

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// IsBodyUnsent reports whether the request has a body that was never sent to the endpoint. Then
// neither connection can be reused.
func (x *Exchange) IsBodyUnsent() bool { return x.Body != nil && x.Attempt.Upload == nil }

// Upload is the state of a streamed request body that is sent to the endpoint, concurrently with the
// response.
type Upload struct {
	Done         chan struct{}  // closed when it has ended
	BodyErr      *problem.Error // error in the body; valid when done
	Complete     bool           // the whole body was sent; valid when done
	EndedAt      time.Time      // when the end of the body was sent; valid if Complete is set
	keepForRetry bool           // continues in the next attempt
	Resender     Resender       // nil unless the body is sent over HTTP/2
	BodyRead     atomic.Bool    // the whole body was read; set before the end is sent, since the response may follow at once

	// IsFromMemory says that the whole body was held, so that the upload does not read from the client.
	IsFromMemory bool

	mu          sync.Mutex // guards the rest
	hasResponse bool       // the response head has arrived
	writeBegan  time.Time  // zero unless a write to the endpoint is in progress or has failed
}

// TimeWrite calls write, which sends a piece of the body to the endpoint, and returns its error. See BlockedSince.
func (u *Upload) TimeWrite(write func() error) error {
	u.setWriteBegan(time.Now())
	err := write()
	if err == nil {
		u.setWriteBegan(time.Time{})
	}
	return err
}

func (u *Upload) setWriteBegan(at time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.writeBegan = at
}

// BlockedSince reports whether the endpoint has not accepted the latest piece of the body, and since when.
func (u *Upload) BlockedSince() (since time.Time, isBlocked bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.writeBegan, !u.writeBegan.IsZero()
}

// isMoving reports whether the upload is in progress, and its endpoint has not stopped reading. Such an upload
// notices a disconnect itself.
func (u *Upload) isMoving(now time.Time) bool {
	select {
	case <-u.Done:
		return false
	default:
	}
	since, isBlocked := u.BlockedSince()
	return !isBlocked || now.Sub(since) < halfCloseWait
}

// Resender is an upload that can begin again at another endpoint.
type Resender interface {
	// CanResend reports whether the body can be sent again from its beginning.
	CanResend() bool
}

// SetResponseBegan is called when the response head has arrived.
func (u *Upload) SetResponseBegan() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.hasResponse = true
}

// ResponseBegan reports whether the response head has arrived.
func (u *Upload) ResponseBegan() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.hasResponse
}

// IfNoResponse calls f unless the response has begun. The response cannot begin before f has returned.
func (u *Upload) IfNoResponse(f func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.hasResponse {
		f()
	}
}

// CanResend reports whether the body can be sent again from its beginning.
func (u *Upload) CanResend() bool { return u.Resender != nil && u.Resender.CanResend() }

// AllowRetry lets the upload continue in the next attempt, if it can.
func (u *Upload) AllowRetry() { u.keepForRetry = u.CanResend() }

// StopUpload ends an upload and waits for it. If the body was not read to its end, the client's
// connection cannot be reused.
func (a *Attempt) StopUpload(client Downstream) {
	if a.Upload == nil {
		return
	}
	if a.Upload.keepForRetry {
		a.Upload.keepForRetry = false
		return
	}
	select {
	case <-a.Upload.Done:
	default:
		if a.IsUploading() {
			client.StopBody()
		}
		<-a.Upload.Done
	}
}

// UploadError returns the error in the body, if the upload has ended with one.
func (a *Attempt) UploadError() *problem.Error {
	if a.Upload == nil {
		return nil
	}
	select {
	case <-a.Upload.Done:
		return a.Upload.BodyErr
	default:
		return nil
	}
}

// IsUploading reports whether the client is still sending the body.
func (a *Attempt) IsUploading() bool { return a.IsSendingBody() && !a.Upload.IsFromMemory }

// IsSendingBody reports whether the upload to the endpoint has begun, and has not reached the end of the body.
func (a *Attempt) IsSendingBody() bool {
	return a.Upload != nil && !a.Upload.BodyRead.Load()
}

// HasBodyForRetry reports whether another attempt could send the body from its beginning, because no upload has begun
// or because the whole body is still in memory.
func (x *Exchange) HasBodyForRetry() bool { return x.Attempt.Upload == nil || x.HeldBody().IsKept() }

// lastWriteTimeout is how long an endpoint that has responded may take to read the end of the
// request.
const lastWriteTimeout = 10 * time.Millisecond

// ResponseBegan reports whether the endpoint has begun to respond to a body that is still being
// sent.
func (a *Attempt) ResponseBegan() bool {
	return a.Upload != nil && a.Upload.ResponseBegan()
}

// FinishUpload waits for the end of the upload, and reports whether the endpoint got the whole
// request.
func (a *Attempt) FinishUpload() bool {
	if a.Upload == nil {
		return true
	}
	if a.IsSendingBody() || a.Conn.SetWriteDeadline(time.Now().Add(lastWriteTimeout)) != nil {
		return false
	}
	<-a.Upload.Done
	return a.Upload.Complete
}
