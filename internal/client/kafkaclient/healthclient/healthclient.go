// Package healthclient sends the requests of package healthapi. It is separate from that package,
// because the broker must not depend on a client library.
package healthclient

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Send sends a request, and decodes the response into result.
func Send(ctx context.Context, to kmsg.Requestor, r healthapi.Request, result any) error {
	req, err := healthapi.NewRequest(r)
	if err != nil {
		return err
	}
	resp, err := req.RequestWith(ctx, to)
	switch {
	case err != nil:
		return err
	case resp.ErrorCode == kerr.UnknownServerError.Code && resp.ErrorMessage != nil:
		return errors.New(*resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return healthapi.ParseResponse(resp, result)
}

// Host requests a broker's short report, which has only its ID and its Host.
func Host(ctx context.Context, to kmsg.Requestor) (*healthapi.Node, error) {
	var report healthapi.Node
	err := Send(ctx, to, healthapi.Request{Op: healthapi.OpReport, HostOnly: true}, &report)
	return &report, err
}
