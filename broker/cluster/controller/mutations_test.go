package controller

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

// Alice may create one partition per second. A request over the quota is rejected if the client
// supports the error, and is executed otherwise. Both clients are throttled. Other users are not
// limited.
func TestMutationQuota(t *testing.T) {
	s := &scenario{printer: printer{names: map[kafka.UUID]string{}}, committed: metaimage.New("c")}
	s.run(t, &datadriven.TestData{Cmd: "activate"})
	s.run(t, &datadriven.TestData{Cmd: "up", CmdArgs: []datadriven.CmdArg{{Key: "ids", Vals: []string{"1"}}}})
	alice := "alice"
	s.m.commit([]metarecord.Record{&metarecord.ClientQuota{
		Entity: []metarecord.QuotaEntity{{EntityType: quota.User, EntityName: &alice}}, Key: quota.Mutation, Value: 1,
	}})
	made := 0
	create := func(by *quota.Payer, version int16, partitions int32) (kafka.ErrorCode, int32) {
		made++
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprint("t", made), partitions, 1
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version, req.Topics = version, []kmsg.CreateTopicsRequestTopic{topic}
		r := s.m.HandleFor(s.now, by, req).Reply.(*kmsg.CreateTopicsResponse)
		return kafka.ErrorCode(r.Topics[0].ErrorCode), r.ThrottleMillis
	}
	expect := func(when string, code, wantCode kafka.ErrorCode, wait, wantWait int32) {
		t.Helper()
		if code != wantCode || wait != wantWait {
			t.Errorf("%s: %s, to wait %d ms, want %s and %d ms", when, code.Name(), wait, wantCode.Name(), wantWait)
		}
	}
	pays := &quota.Payer{User: alice, ClientID: "x"}
	code, wait := create(pays, 7, 14) // the burst is 11
	expect("once beyond the quota", code, kafka.ErrNone, wait, 0)
	code, wait = create(pays, 7, 1)
	expect("in debt", code, kafka.ErrThrottlingQuotaExceeded, wait, 3000)
	code, wait = create(pays, 5, 1)
	expect("in debt, by an old client", code, kafka.ErrNone, wait, 4000)
	for _, by := range []*quota.Payer{nil, {User: "bob", ClientID: "x"}} {
		code, wait = create(by, 7, 100)
		expect("another user", code, kafka.ErrNone, wait, 0)
	}
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.Version, remove.TopicNames = 5, []string{"t1"}
	gone := s.m.HandleFor(s.now, pays, remove).Reply.(*kmsg.DeleteTopicsResponse)
	expect("a deletion", kafka.ErrorCode(gone.Topics[0].ErrorCode), kafka.ErrThrottlingQuotaExceeded, gone.ThrottleMillis, 4000)
	s.now.Mono = s.now.Mono.Add(4 * time.Second)
	code, wait = create(pays, 7, 1)
	expect("when it is paid for", code, kafka.ErrNone, wait, 0)
}
