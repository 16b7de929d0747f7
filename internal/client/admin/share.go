package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// offsetsOf returns the offsets of a group of any type.
func (c *Client) offsetsOf(ctx context.Context, group string) (kadm.OffsetResponses, error) {
	described, err := c.describeGroups(ctx, true, group)
	return described[group].Offsets, cmp.Or(err, described[group].Err)
}

// resetShareGroup sets the start offsets of a share group and discards the state of its records.
func (c *Client) resetShareGroup(ctx context.Context, group string, offsets kadm.Offsets) error {
	var results kadm.AlterShareGroupOffsetsResponses
	var requestErr error
	err := Retry(ctx, func() error {
		results, requestErr = c.adm.AlterShareGroupOffsets(ctx, group, offsets)
		return cmp.Or(requestErr, results.Error())
	})
	switch {
	case errors.Is(err, kerr.NonEmptyGroup):
		return ErrGroupNotEmpty
	case requestErr != nil:
		return changeError(requestErr)
	}
	var failed PartialError
	all := offsets.Sorted()
	for _, o := range all {
		if err, _ := results.Lookup(o.Topic, o.Partition); err != nil {
			failed.Add(fmt.Sprintf("%s-%d", o.Topic, o.Partition), err, "")
		}
	}
	if n := len(failed.Failures); n > 0 && n < len(all) {
		return fmt.Errorf("%w; the other partitions were reset", failed.Err())
	}
	return failed.Err()
}
