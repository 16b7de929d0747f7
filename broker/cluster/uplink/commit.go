package uplink

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Commit asks the controller to commit entries and roots, and returns the result of each root. The
// error wraps kafka.ErrInvalidUpdateVersion if an entry does not have the next version of its key.
// After ErrTimeout the proposal may still take effect. Only roots require a registered broker.
func (u *Uplink) Commit(p *metarecord.NoOp, timeout time.Duration) ([]kafka.ErrorCode, error) {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, u.cfg.NodeID, u.BrokerEpoch()
	metarecord.SetProposal(req, p)
	resp, err := u.Forward(req, timeout)
	if err != nil {
		return nil, err
	}
	r, ok := resp.(*kmsg.AlterPartitionResponse)
	if !ok {
		return nil, fmt.Errorf("commit metadata: unexpected response type %T", resp)
	}
	if r.ErrorCode != 0 {
		return nil, fmt.Errorf("commit metadata: %w", kafka.ErrorCode(r.ErrorCode))
	}
	codes, ok := metarecord.RootResults(r)
	if !ok || len(codes) != len(p.Roots) {
		return nil, fmt.Errorf("commit metadata: the controller runs an older version: %w", kafka.ErrUnsupportedVersion)
	}
	return codes, nil
}
