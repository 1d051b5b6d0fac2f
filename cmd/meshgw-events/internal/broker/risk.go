package broker

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrUnsafe means that a setting of the broker would delete acknowledged events before they are delivered.
var ErrUnsafe = fmt.Errorf("%w without losing events", ErrUnfit)

// Risk is a setting of a topic, queue or stream by which the broker can delete events that were not delivered.
type Risk struct {
	Setting string // the setting with its value and its effect
	Severe  bool   // an ordinary backlog is enough; otherwise it takes a long outage, or a failure of the broker
}

// Every broker bounds its storage somehow. A limit is a severe risk only if it is below these values.
const (
	EnoughBytes  = 64 << 20
	EnoughEvents = 100_000
	enoughTime   = time.Hour
)

// AgeRisk is the risk of a setting that deletes events at the given age.
func AgeRisk(setting string, age time.Duration) Risk {
	return Risk{Setting: fmt.Sprintf("%s deletes events after %v", setting, age), Severe: age < enoughTime}
}

// Weigh logs each risk of an object once. It returns an ErrUnsafe for a severe risk, unless the user has accepted that.
func (s *Settings) Weigh(object string, risks []Risk) error {
	var err error
	for _, risk := range risks {
		s.WarnOnce("a setting of the broker can delete events before they are delivered", object, risk.Setting)
		if risk.Severe && !s.AllowLoss && err == nil {
			err = fmt.Errorf(
				"%w: %s: %s; change that setting, or accept it with --allow-loss",
				ErrUnsafe,
				object,
				risk.Setting,
			)
		}
	}
	return err
}

// WarnOnce logs a warning about an object of the broker, unless the same warning was logged before.
func (s *Settings) WarnOnce(message, object, detail string) {
	if _, logged := s.warned.LoadOrStore([3]string{message, object, detail}, true); !logged {
		s.Log.Warn(message, "object", object, "detail", detail)
	}
}

// recheckEvery is how long a change to the settings of a topic may go unnoticed.
const recheckEvery = 30 * time.Second

// Checks remembers which objects of a broker were found fit for publishing. It is safe for concurrent use.
type Checks struct{ passed sync.Map }

// Do calls check, unless it has passed for name recently. Once it has passed, only an ErrUnfit revokes that result: a
// broker may well store events while it can't answer questions about its configuration.
func (c *Checks) Do(name string, check func() error) error {
	at, known := c.passed.Load(name)
	last, _ := at.(time.Time)
	if known && time.Since(last) < recheckEvery {
		return nil
	}
	if known && !c.passed.CompareAndSwap(name, at, time.Now()) { // another caller has begun the check
		return nil
	}
	switch err := check(); {
	case err == nil:
		c.passed.Store(name, time.Now())
	case !known || errors.Is(err, ErrUnfit):
		c.Forget(name)
		return err
	}
	return nil
}

// Forget makes the next Do check name again.
func (c *Checks) Forget(name string) { c.passed.Delete(name) }
