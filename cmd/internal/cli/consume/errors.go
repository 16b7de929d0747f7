package consume

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
)

// pollError returns the error with which the command ends, or nil if it continues to poll.
//
// The client reports a broker that closes a new connection, because that can mean missing credentials.
// The command has already connected, so the broker is more likely stopping or without a controller. The
// client tries again.
func (r *consumer) pollError(e kgo.FetchError) error {
	switch {
	case errors.Is(e.Err, context.DeadlineExceeded), errors.Is(e.Err, context.Canceled):
		return nil
	case errors.As(e.Err, new(*kgo.ErrFirstReadEOF)):
		if !r.reportedClose {
			fmt.Fprintf(r.app.Err, "moldau: %v; waiting\n", admin.Cause(e.Err))
		}
		r.reportedClose = true
		return nil
	}
	return fmt.Errorf("consume %s: %w", r.where(e), topicchange.Explain(admin.RequestError(e.Err, "")))
}
