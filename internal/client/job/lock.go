package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/timeout"
)

// A lock is the membership in a group. Each job joins with its own protocol name, so the coordinator rejects it
// while the group has a member. Any console can see who holds a lock, and the lock of a killed process expires.
const (
	lockProtocol      = "moldau-job"
	lockTimeout       = 10 * time.Second
	heartbeatInterval = 500 * time.Millisecond
	joinPollInterval  = 10 * time.Millisecond
	unlockTimeout     = 2 * time.Second
)

// holderOf returns the group instance ID of the job that holds a lock, or "".
func holderOf(ctx context.Context, client *kgo.Client, lock string) (string, error) {
	groups, err := kadm.NewClient(client).DescribeGroups(ctx, lock)
	err = cmp.Or(err, groups[lock].Err)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return "", fmt.Errorf("cannot describe group %s: %w", lock, err)
	}
	for _, member := range groups[lock].Members {
		if member.InstanceID != nil {
			return *member.InstanceID, nil
		}
	}
	return "", nil
}

// evict releases the lock of a holder, which then stops after its current step.
func evict(ctx context.Context, client *kgo.Client, lock, holder string) error {
	members := []kmsg.LeaveGroupRequestMember{{InstanceID: &holder}}
	return send(ctx, client, &kmsg.LeaveGroupRequest{Group: lock, Members: members})
}

// lock waits for the lock. It does not wait for the response to JoinGroup, which the coordinator delays by
// group.initial.rebalance.delay.ms.
func (s *Session) lock(ctx context.Context) error {
	for {
		ended := make(chan error, 1)
		s.holding.Go(func() { ended <- s.hold() })
		err := s.awaitMembership(ctx, ended)
		if err == nil {
			s.holding.Go(func() { s.stop(cmp.Or(<-ended, ErrStopped)) })
		}
		if !errors.Is(err, kerr.InconsistentGroupProtocol) {
			return err
		}
		s.report(Waiting)
		if !s.Clock.Sleep(heartbeatInterval, ctx.Done()) {
			return ctx.Err()
		}
	}
}

func (s *Session) awaitMembership(ctx context.Context, ended <-chan error) error {
	for s.Clock.Sleep(joinPollInterval, ctx.Done()) {
		select {
		case err := <-ended:
			return cmp.Or(err, ErrStopped)
		default:
		}
		holder, err := holderOf(ctx, s.producer, s.Lock)
		if err != nil || holder == s.holder {
			return err
		}
	}
	return ctx.Err()
}

// hold joins the group and sends heartbeats. It returns nil after an eviction.
func (s *Session) hold() error {
	join := kmsg.NewJoinGroupRequest()
	join.Group, join.InstanceID, join.ProtocolType = s.Lock, &s.holder, lockProtocol
	join.SessionTimeoutMillis = int32(lockTimeout.Milliseconds())
	join.RebalanceTimeoutMillis = join.SessionTimeoutMillis
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: s.holder, Metadata: []byte{}}}
	var joined *kmsg.JoinGroupResponse
	err := s.retry(s.life, func() (err error) {
		joined, err = join.RequestWith(s.life, s.producer)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(joined.ErrorCode)
	})
	if err == nil {
		err = s.request(s.life, &kmsg.SyncGroupRequest{
			Group: s.Lock, Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: &s.holder,
			ProtocolType: new(lockProtocol), Protocol: &s.holder,
		})
	}
	for err == nil && s.Clock.Sleep(heartbeatInterval, s.life.Done()) {
		err = s.request(s.life, &kmsg.HeartbeatRequest{
			Group: s.Lock, Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: &s.holder,
		})
	}
	if err == nil || errors.Is(err, kerr.UnknownMemberID) {
		return nil
	}
	return fmt.Errorf("cannot stay a member of group %s: %w", s.Lock, err)
}

func (s *Session) unlock() {
	ctx, cancel := timeout.Context(s.life, s.Clock, unlockTimeout)
	defer cancel()
	_ = evict(ctx, s.Client, s.Lock, s.holder) // the lock also expires
}
