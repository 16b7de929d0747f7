package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/moldau/moldau/connect/internal/concurrent"
	"github.com/moldau/moldau/connect/sdk"
	objectstore "github.com/moldau/moldau/disk/object"
)

// stored is an object that the sink has completed.
type stored struct {
	name string
	at   int64 // in seconds since the epoch
}

const receiptFormat = "objects %q %d %q %d"

// Verify implements sdk.Verifier. A receipt names a partition's last object and an earlier object. Lifecycle
// rules and loaders delete the earlier object first, whereas an older copy of the bucket has only that object.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	err := concurrent.Worst(concurrent.Each(len(receipts), requestsMax,
		func(i int) error { return s.verify(ctx, &receipts[i]) }))
	if err == nil {
		clear(s.completed)
	}
	return err
}

func (s *sink) verify(ctx context.Context, r *sdk.Receipt) error {
	newest, renew := s.completed[r.From]
	if !r.Due && !renew {
		return nil
	}
	var first, last stored
	_, invalid := fmt.Sscanf(r.Text, receiptFormat, &first.name, &first.at, &last.name, &last.at)
	if invalid != nil {
		first, last = stored{}, stored{}
	}
	hasLast, err := s.exists(ctx, last.name)
	hasFirst := hasLast
	if err == nil && first != last && (r.Due || !hasLast || newest.at/refreshSeconds != last.at/refreshSeconds) {
		hasFirst, err = s.exists(ctx, first.name)
	}
	if err != nil {
		return err
	}
	switch {
	case hasFirst && !hasLast && !mayExpireFirst(last, first, s.Now()):
		r.Loss = fmt.Sprintf("the object %s is missing, although the earlier object %s exists", last.name, first.name)
		last = first
	case !hasLast:
		first, last = newest.first, newest.first
	case !hasFirst:
		first = last
	}
	if renew {
		last = newest.stored
	}
	r.Text = ""
	if last.name != "" {
		r.Text = fmt.Sprintf(receiptFormat, first.name, first.at, last.name, last.at)
	}
	return nil
}

// refreshSeconds is the interval at which a busy partition checks whether its earlier object has expired.
const refreshSeconds = 600

// completion holds the objects that a partition has completed since the last Verify.
type completion struct {
	stored // the last object
	first  stored
}

func (s *sink) markCompleted(from sdk.TopicPartition, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.completed[from]
	c.stored = stored{name, s.Now().Unix()}
	if c.first.name == "" {
		c.first = c.stored
	}
	s.completed[from] = c
}

// mayExpireFirst reports whether a lifecycle rule may have deleted an object before an earlier one. Rules
// count in days, and delete the objects of a day in any order.
func mayExpireFirst(later, earlier stored, now time.Time) bool {
	const day = 24 * 60 * 60
	return now.Unix()-later.at >= day && later.at-earlier.at < 2*day
}

func (s *sink) exists(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Config.Millis(s.vendor.timeoutKey))
	defer cancel()
	_, err := s.to.Origin(ctx, name)
	var response interface{ HTTPStatusCode() int }
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, objectstore.ErrNotFound), errors.As(err, &response) && response.HTTPStatusCode() == http.StatusNotFound:
		return false, nil
	}
	return false, s.vendor.classify(fmt.Errorf("cannot read %s: %w", name, err))
}
