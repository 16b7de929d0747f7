package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// The requests between brokers.
const (
	opPing    operation.Op = extension.OpBackupPing            // no body
	opHold    operation.Op = extension.OpBackupHold            // takes a holdRequest
	opRelease operation.Op = extension.OpBackupRelease         // takes a holdRequest; returns released
	opUpload  operation.Op = extension.OpBackupUpload          // takes an uploadRequest; returns uploaded
	opStatus  operation.Op = extension.OpBackupForwardedStatus // a forwarded backupapi.OpStatus, or a verified
	opNow     operation.Op = extension.OpBackupForwardedNow    // backupapi.OpNow, forwarded to the coordinator
)

// ErrDisabled means that the cluster takes no backups.
var ErrDisabled = errors.New("backups are disabled: set moldau.backup.enable=true and moldau.store.url on all brokers")

// Serve handles a request that the caller has authorized. It blocks for a few seconds at most,
// unless the store is slow to list restore points or to return batches.
func (s *Service) Serve(op operation.Op, body []byte) (any, error) {
	switch op {
	case backupapi.OpStatus:
		return s.forward(opStatus, nil)
	case backupapi.OpNow:
		return decoded(body, func(r backupapi.Now) (backupapi.Status, error) { return s.forward(opNow, r) })
	case backupapi.OpList:
		return s.list()
	case backupapi.OpVerify:
		return decoded(body, s.verify)
	case backupapi.OpPlan:
		return decoded(body, s.plan)
	case backupapi.OpRead:
		return decoded(body, s.read)
	case opPing:
		return nil, nil
	case opHold:
		return decoded(body, s.hold)
	case opRelease:
		return decoded(body, s.release)
	case opUpload:
		return decoded(body, s.upload)
	case opStatus:
		s.noteVerification(body)
		return s.status(nil)
	case opNow:
		return decoded(body, func(r backupapi.Now) (backupapi.Status, error) { return s.status(&r) })
	}
	return nil, fmt.Errorf("backup request %d is not supported", op)
}

// decoded decodes the body of a request and calls its handler.
func decoded[Request, Result any](body []byte, handle func(Request) (Result, error)) (any, error) {
	var r Request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("invalid backup request: %w", err)
	}
	return handle(r)
}

// forward sends a client's request to the coordinator.
func (s *Service) forward(op operation.Op, body any) (backupapi.Status, error) {
	if !s.Enabled() {
		return backupapi.Status{}, ErrDisabled
	}
	to := coordinatorOf(s.cfg.Metadata.Load())
	if to < 0 {
		return backupapi.Status{}, noCoordinator{errors.New("no broker is available to coordinate backups")}
	}
	r := callAll[backupapi.Status](s, []int32{to}, requestTimeout, op, func(int32) any { return body })[0]
	if errors.Is(r.err, errNoResponse) || (r.err != nil && strings.HasSuffix(r.err.Error(), errNotCoordinator.Error())) { // responses carry only the text
		return r.result, noCoordinator{r.err}
	}
	return r.result, r.err
}

// noCoordinator is a failure that ends when the brokers agree on a running coordinator.
type noCoordinator struct{ error }

func (noCoordinator) Is(target error) bool { return target == kafka.ErrCoordinatorNotAvailable }

// reply is the outcome of a request to a broker.
type reply[Result any] struct {
	broker int32
	result Result
	err    error
}

var errNoResponse = errors.New("no response")

// callAll sends a request to each broker concurrently, and returns the replies in the same order.
func callAll[Result any](s *Service, brokers []int32, timeout time.Duration, op operation.Op, body func(broker int32) any) []reply[Result] {
	type arrival struct {
		index int
		resp  kmsg.Response
	}
	replies, arrivals := make([]reply[Result], len(brokers)), make(chan arrival, len(brokers))
	for i, broker := range brokers {
		replies[i] = reply[Result]{broker: broker, err: fmt.Errorf("broker %d: %w", broker, errNoResponse)}
		s.cfg.Send(broker, operation.NewRequest(op, body(broker)), func(resp kmsg.Response) { arrivals <- arrival{i, resp} })
	}
	timer := s.cfg.Clock.NewTimer(timeout)
	defer timer.Stop()
	for range brokers {
		select {
		case a := <-arrivals:
			if resp, ok := a.resp.(*kmsg.DescribeClusterResponse); ok {
				r := &replies[a.index]
				if r.err = operation.ParseResponse(resp, &r.result); r.err != nil {
					r.err = fmt.Errorf("broker %d: %w", r.broker, r.err)
				}
			}
		case <-timer.C():
			return replies
		case <-s.ctx.Done():
			return replies
		}
	}
	return replies
}
