package hosted

import (
	"net/http"
	"time"
)

// Clock estimates the time of a service from the Date headers of its responses. The estimate is
// never ahead of the service. A Clock is not safe for concurrent use.
type Clock struct {
	// Local returns the time of the worker.
	Local func() time.Time
	skew  time.Duration
}

// Observe adjusts the clock to a response that has just arrived.
func (c *Clock) Observe(header http.Header) {
	if date, err := http.ParseTime(header.Get("Date")); err == nil {
		c.skew = date.Sub(c.Local())
	}
}

// Now returns the time of the service, in UTC.
func (c *Clock) Now() time.Time { return c.Local().Add(c.skew).UTC() }
