package pause

import "time"

// Deadline is the end of a timeout that does not run while the process is paused.
type Deadline struct {
	Pauses  *Detector // may be nil
	From    time.Time
	Timeout time.Duration
}

// At returns when the timeout ends if there is no further pause.
func (d Deadline) At() time.Time { return d.From.Add(d.Timeout + d.Pauses.Excused(d.From)) }

// Try calls step with the deadline. It calls step again if that has failed at a deadline which a pause has moved since.
func (d Deadline) Try(step func(by time.Time) error) error {
	for {
		by := d.At()
		err := step(by)
		if err == nil {
			return nil
		}
		if now := time.Now(); now.Before(by) || !now.Before(d.At()) {
			return err
		}
	}
}
