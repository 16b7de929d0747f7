package admin

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// backupRequest sends a backup request to the seed broker. The client's timeout limits each request.
func (c *Client) backupRequest(ctx context.Context, op operation.Op, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	var to kmsg.Requestor = c.raw
	if op == backupapi.OpVerify { // only the broker that runs a verification knows it
		to = c.seed
	}
	resp, err := operation.NewRequest(op, body).RequestWith(ctx, to)
	switch {
	case err != nil:
		return RequestError(err, "")
	case resp.ErrorCode != 0 && resp.ErrorCode != kerr.UnknownServerError.Code:
		return codeError(resp.ErrorCode, resp.ErrorMessage)
	}
	return operation.ParseResponse(resp, result)
}

// coordinatorFailover is the time in which the cluster fences a failed backup coordinator, with a margin.
const coordinatorFailover = 30 * time.Second

// coordinatorRequest is like backupRequest, but waits for the replacement of a failed coordinator.
func (c *Client) coordinatorRequest(ctx context.Context, op operation.Op, body any) (status backupapi.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(c.timeout, coordinatorFailover))
	defer cancel()
	err = Retry(ctx, func() error { return c.backupRequest(ctx, op, body, &status) })
	return status, err
}

// BackupStatus returns the state of the cluster's backups.
func (c *Client) BackupStatus(ctx context.Context) (status backupapi.Status, err error) {
	err = c.backupRequest(ctx, backupapi.OpStatus, nil, &status)
	return status, err
}

// RestorePoints returns the cluster's restore points, oldest first.
func (c *Client) RestorePoints(ctx context.Context) (points []backupapi.Point, err error) {
	err = c.backupRequest(ctx, backupapi.OpList, nil, &points)
	return points, err
}

// BackUpNow takes a backup that begins after the call, and returns the status with its restore
// point. It calls progress periodically. If full is set, all logs are uploaded again.
func (c *Client) BackUpNow(ctx context.Context, full bool, progress func(backupapi.Status)) (backupapi.Status, error) {
	began, err := c.coordinatorRequest(ctx, backupapi.OpNow, backupapi.Now{Full: full})
	if err != nil {
		return began, err
	}
	for {
		select {
		case <-ctx.Done():
			return began, ctx.Err()
		case <-time.After(retryBackoff):
		}
		switch now, err := c.coordinatorRequest(ctx, backupapi.OpStatus, nil); {
		case err != nil:
			return now, err
		case now.Coordinator != began.Coordinator:
			return c.BackUpNow(ctx, full, progress)
		case now.Newest != nil && now.Newest.Sequence >= began.Wanted:
			return now, nil
		case now.Failures > began.Failures+1: // the first failure may precede the request
			return now, errors.New("the backup failed, and the cluster keeps trying: " + now.Error)
		default:
			progress(now)
		}
	}
}

// VerifyBackup has a broker read and check everything that a restore of the point would read. It
// calls progress periodically.
func (c *Client) VerifyBackup(ctx context.Context, p backupapi.Point, progress func(backupapi.Verification)) (backupapi.Verification, error) {
	for request := (backupapi.Verify{ID: rand.Uint64(), Point: &p}); ; request.Point = nil {
		var v backupapi.Verification
		if err := c.backupRequest(ctx, backupapi.OpVerify, request, &v); err != nil || v.Done {
			return v, err
		}
		progress(v)
	}
}
