package mirrormaker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// awaitExactCheckpoints commits offsets of partition 0 in a, and requires that a consumer of b reads the
// same records from the translated offsets.
func awaitExactCheckpoints(a, b *site, topic string, offsets ...int64) {
	for _, offset := range offsets {
		a.commit(fmt.Sprint("at-", offset), topic, offset)
	}
	for _, offset := range offsets {
		var translated int64
		wait.For(a.T, waitTimeout, func() (err error) {
			translated, err = b.checkpoint("A", fmt.Sprint("at-", offset), "A."+topic, offset)
			return err
		})
		if want, got := must(a.read(topic, 0, offset)), must(b.read("A."+topic, 0, translated)); !slices.EqualFunc(got, want, same) {
			a.Errorf("offset %d became %d, from which a consumer reads %d records instead of %d", offset, translated, len(got), len(want))
		}
	}
}

func TestActiveActive(t *testing.T) {
	t.Parallel()
	authorizer := []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	a, b := startSite(t, authorizer...), startSite(t, authorizer...)
	a.create("orders", 2, "retention.ms=123456789", "min.insync.replicas=1")
	b.create("orders", 1)
	must(a.admin.CreateACLs(t.Context(), kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:app").AllowHosts("*").Operations(kadm.OpAll, kadm.OpWrite)))
	a.write(numbered("orders", 0, 0, 500), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	a.transact(numbered("orders", 0, 9000, 9100), kgo.TryAbort)
	a.transact(numbered("orders", 0, 500, 1000), kgo.TryCommit)
	a.write(numbered("orders", 1, 0, 1))
	b.write(numbered("orders", 0, 0, 7))
	maker := startMaker(t, settings(t, a.address, b.address, "B->A.enabled=true", "sync.group.offsets.enabled=true",
		"sync.group.offsets.interval.seconds=1", "sync.topic.configs.interval.seconds=1", "sync.topic.acls.interval.seconds=1"))
	b.awaitRecords("A.orders", 0, must(a.read("orders", 0, 0)))
	a.awaitRecords("B.orders", 0, must(b.read("orders", 0, 0)))

	a.check(must(a.admin.UpdatePartitions(t.Context(), 3, "orders")).Error())
	must(a.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("777777777")}, {Op: kadm.DeleteConfig, Name: "retention.ms"}}, "orders"))
	a.write(append(numbered("orders", 0, 1000, 1010), numbered("orders", 2, 0, 3)...))
	for p := range int32(3) {
		b.awaitRecords("A.orders", p, must(a.read("orders", p, 0)))
	}
	awaitExactCheckpoints(a, b, "orders", 0, 499, 500, 550, 601, 777, 1101, 1102, 1105, 1112)
	wait.For(t, waitTimeout, func() error {
		offsets, _ := b.admin.FetchOffsets(t.Context(), "at-777") // an error leaves the offset unset
		if got, _ := offsets.Lookup("A.orders", 0); got.At != must(b.checkpoint("A", "at-777", "A.orders", 777)) || got.Metadata != "of at-777" {
			return fmt.Errorf("the group has the offset %+v in the target", got)
		}
		var own []string
		for _, c := range must(b.admin.DescribeTopicConfigs(t.Context(), "A.orders"))[0].Configs {
			if c.Source == 1 {
				own = append(own, c.Key+"="+*c.Value)
			}
		}
		acls := must(b.admin.DescribeACLs(t.Context(), kadm.NewACLs().Topics("A.orders").ResourcePatternType(kadm.ACLPatternLiteral).Allow().AllowHosts().Operations(kadm.OpAny)))[0].Described
		if !slices.Equal(own, []string{"retention.bytes=777777777"}) || len(acls) != 1 || acls[0].Operation != kadm.OpRead {
			return fmt.Errorf("the remote topic has the properties %q and the ACLs %v", own, acls)
		}
		if beats, err := b.read("A.heartbeats", 0, 0); len(beats) == 0 {
			return errors.Join(errors.New("no heartbeat has arrived"), err)
		}
		return nil
	})
	for s, want := range map[*site]string{a: "B.heartbeats B.orders heartbeats orders", b: "A.heartbeats A.orders heartbeats orders"} {
		wait.For(t, waitTimeout, func() error {
			names := slices.DeleteFunc(must(s.admin.ListTopics(t.Context())).Names(), func(name string) bool { return strings.HasSuffix(name, ".internal") || name[0] == '_' })
			if got := strings.Join(names, " "); got != want {
				return fmt.Errorf("got the topics %s, want %s", got, want)
			}
			return nil
		})
	}
	maker.awaitMetric(`lag_records{flow="A->B",topic="A.orders"} 0`)
	a.check(maker.stop())
}

// Each kind of loss stops its partition, also after a restart, until the operator decides.
func TestLossesAreNeverSilent(t *testing.T) {
	t.Parallel()
	a, b := startSite(t), startSite(t)
	first := map[string][]*kgo.Record{}
	for _, topic := range []string{"recreated", "recopied", "overtaken", "truncated", "large", "healthy"} {
		a.create(topic, 1)
		first[topic] = numbered(topic, 0, 0, 1000)
		a.write(first[topic], kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	b.create("A.large", 1, "max.message.bytes=20000") // smaller than the source's batches
	b.create("mm2-offsets.A.internal", 1, "cleanup.policy=compact")
	beyond := &kgo.Record{Topic: "mm2-offsets.A.internal", Key: []byte(`["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"truncated"}]`), Value: []byte(`{"offset":1200}`)}
	b.write([]*kgo.Record{beyond})
	common := []string{"emit.heartbeats.enabled=false", "sync.topic.configs.enabled=false"}
	maker := startMaker(t, settings(t, a.address, b.address, common...))
	for _, topic := range []string{"recreated", "recopied", "overtaken", "large"} {
		b.awaitRecords("A."+topic, 0, first[topic])
	}
	maker.await(`topic=truncated .*was truncated below offset 1201`)
	a.check(maker.stop())

	second := map[string][]*kgo.Record{}
	for _, topic := range []string{"recreated", "recopied"} {
		must(a.admin.DeleteTopic(t.Context(), topic))
		a.create(topic, 1)
	}
	for topic := range first {
		if second[topic] = numbered(topic, 0, 1000, 2500); topic == "large" {
			second[topic][0].Value = make([]byte, 30000)
		}
		a.write(second[topic], kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	must(a.admin.DeleteRecords(t.Context(), kadm.Offsets{"overtaken": {0: {Topic: "overtaken", At: 1400}}}))
	maker = startMaker(t, settings(t, a.address, b.address, common...))
	maker.awaitMetric(`partitions{flow="A->B",state="stopped"} 5`)
	maker.await(`topic=overtaken .*deleted offsets 1000 to 1399`)
	maker.await(`topic=large .*from offset 1000 .*MESSAGE_TOO_LARGE`)
	b.awaitRecords("A.healthy", 0, append(first["healthy"], second["healthy"]...))
	b.awaitRecords("A.recreated", 0, first["recreated"])
	b.awaitRecords("A.truncated", 0, nil)
	wait.For(t, waitTimeout, func() error {
		status, err := mirrorinfo.Read(t.Context(), b.client, time.Now().UnixMilli())
		if len(status) != 1 || status[0].State != mirrorinfo.Stopped || !strings.Contains(fmt.Sprint(status), "the source topic was recreated") {
			return errors.Join(fmt.Errorf("the status omits the reason: %v", status), err)
		}
		return nil
	})
	must(b.admin.DeleteTopic(t.Context(), "A.recopied"))
	b.awaitRecords("A.recopied", 0, second["recopied"])
	a.check(maker.stop())

	must(b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "max.message.bytes"}}, "A.large"))
	maker = startMaker(t, settings(t, a.address, b.address, append(common, "A->B.moldau.resume.topics=recreated, overtaken, truncated")...))
	for _, topic := range []string{"recreated", "truncated", "large"} {
		b.awaitRecords("A."+topic, 0, append(first[topic], second[topic]...))
	}
	b.awaitRecords("A.overtaken", 0, append(first["overtaken"], second["overtaken"][400:]...))
	maker.awaitMetric(`accepted_losses_total{flow="A->B"} 3`)
	awaitExactCheckpoints(a, b, "recreated", 0, 1200)
}

// An instance that was paused in mid-copy writes nothing after another instance has taken over.
func TestZombiesAndKills(t *testing.T) {
	peer.Heavy(t)
	a, b := startSite(t), startSite(t)
	a.create("t", 1)
	file := settings(t, a.address, b.address, "moldau.commit.interval.ms=1")
	var all []*kgo.Record
	write := func(batches int) {
		for range batches {
			records := numbered("t", 0, len(all), len(all)+20)
			a.check(a.client.ProduceSync(t.Context(), records...).FirstErr())
			all = append(all, records...)
		}
	}
	leader := startMaker(t, file)
	for round := range 4 {
		leader.await("this instance runs the flow")
		standby := startMaker(t, file)
		write(100)
		leader.signal([]syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL}[round%2])
		write(20)
		b.awaitRecords("A.t", 0, all)
		leader.signal(syscall.SIGCONT)
		write(50)
		b.awaitRecords("A.t", 0, all)
		leader.kill()
		leader = standby
	}
	for paged := false; !paged; { // until the early runs have left their slots
		write(200)
		paged = slices.ContainsFunc(must(b.read("mm2-offset-runs.A.internal", 0, 0)), func(r *kgo.Record) bool { return r.Key[0] == 1 })
	}
	b.awaitRecords("A.t", 0, all)
	awaitExactCheckpoints(a, b, "t", 1, 1234, 5000, 13001, int64(len(all)))
}

// Two sites were installed from one file. The site that loses the election reports that it forwards nothing.
func TestSitesWithOneAlias(t *testing.T) {
	t.Parallel()
	first, second, central := startSite(t), startSite(t), startSite(t)
	startMaker(t, settings(t, first.address, central.address)).await("this instance runs the flow")
	clone := startMaker(t, settings(t, second.address, central.address))
	clone.await("give each source cluster its own alias")
	clone.awaitMetric(`problems\{flow="A->B"\} [1-9]`)
}

// A flow whose offsets topic is missing copies nothing again until the operator asks for it.
func TestDeletedOffsetsTopicStopsTheFlow(t *testing.T) {
	t.Parallel()
	const offsetsTopic = "mm2-offsets.A.internal"
	a, b := startSite(t), startSite(t)
	a.create("orders", 1)
	records := numbered("orders", 0, 0, 10)
	a.write(records)
	file := settings(t, a.address, b.address, "emit.heartbeats.enabled=false")
	maker := startMaker(t, file)
	b.awaitRecords("A.orders", 0, records)
	a.check(maker.stop())
	must(b.admin.DeleteTopic(t.Context(), offsetsTopic))

	maker = startMaker(t, file)
	maker.await(`topic mm2-offsets.A.internal in cluster B was deleted.*moldau topic create`)
	if got := must(b.read("A.orders", 0, 0)); len(got) != len(records) {
		t.Errorf("the remote topic has %d records, want %d", len(got), len(records))
	}
	b.create(offsetsTopic, 1, "cleanup.policy=compact")
	b.awaitRecords("A.orders", 0, slices.Concat(records, records))
	a.check(maker.stop())
}
