package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// alter changes a property as Kafka's tools do.
func (c *cluster) alter(topic, name, value string) {
	c.t.Helper()
	altered, err := c.AlterTopicConfigs(c.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	must(c.t, err)
	must(c.t, altered[0].Err)
}

// awaitRevert changes the retention of a topic until the status reports that the change was undone. The
// pauses grow, because a mirror must first see the topic with the source's value.
func (c *cluster) awaitRevert(topic string) {
	c.t.Helper()
	polls := 0
	wait.For(c.t, waitTimeout, func() error {
		problems := c.status().Problems
		if slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, "change to retention.ms of topic "+topic) }) {
			return nil
		}
		polls++
		if polls&(polls-1) == 0 {
			c.alter(topic, "retention.ms", "999999999")
		}
		return fmt.Errorf("the problems are %q", problems)
	})
}

func topicFile(t *testing.T, name, config string) string {
	return file(t, "{apiVersion: kafka.moldau.io/v1, kind: KafkaTopic, metadata: {name: t}, spec: {topicName: "+name+", config: {"+config+"}}}")
}

func TestMirrorReportsWhatItUndoes(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1, "retention.ms=123456789")
	mirror := runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	from.alter("orders", "retention.ms", "223456789")
	wait.For(t, waitTimeout, func() error { return same(to.config("orders", "retention.ms"), "223456789") })
	to.awaitRevert("orders")
	wait.For(t, waitTimeout, func() error { return same(strings.Contains(mirror.Log(), "undid another tool's change"), true) })
}

func TestFlowOwnsCopiedProperties(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1, "retention.ms=123456789")
	flows := fmt.Sprintf("clusters=A,B\nA.bootstrap.servers=%s\nB.bootstrap.servers=%s\nA->B.enabled=true\nreplication.factor=1\nlisteners=http://%s\n"+
		"sync.topic.configs.interval.seconds=1\nmoldau.status.interval.ms=100\n", from.address, to.address, ports.Address(t))
	background(t, "runs the flow", "mirror", "maker", file(t, flows))
	wait.For(t, waitTimeout, func() error { return same(to.config("A.orders", "retention.ms"), "123456789") })
	to.awaitRevert("A.orders")

	const owner = "the MirrorMaker flow A->B copies it: change it in the source"
	out := moldau(t, "apply", "-f", topicFile(t, "A.orders", "retention.ms: 5, unclean.leader.election.enable: false"), "--yes", "-b", to.address)
	contains(t, out, "0 created, 1 updated, 0 deleted")
	must(t, same(strings.Contains(out, "-> 5"), false))
	warnings, _ := try(t, "apply", "--dry-run", "--format", "json", "-f", topicFile(t, "A.orders", "retention.ms: 5"), "-b", to.address)
	contains(t, warnings, "left retention.ms unchanged, because the MirrorMaker flow")
	refusal, _ := try(t, "topic", "alter", "A.orders", "-c", "retention.ms=5", "-b", to.address)
	contains(t, refusal, owner)
	moldau(t, "topic", "alter", "A.orders", "-c", "min.insync.replicas=1", "-b", to.address)
}

func TestToolsLeaveTheTopicsOfTheOperator(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.create("orders", 1, "retention.ms=123456789")
	marker, files := ownership.OperatorObject("KafkaTopic", "orders"), topicFile(t, "orders", "retention.ms: 223456789")
	moldau(t, "config", "alter", "broker", "-c", marker+"=true", "-b", c.address)
	moldau(t, "apply", "-f", files, "--yes", "-b", c.address)
	for _, command := range [][]string{{"topic", "alter"}, {"config", "alter", "topic"}} {
		refusal, err := try(t, append(command, "orders", "-c", "retention.ms=5", "-b", c.address)...)
		contains(t, refusal, "the Kubernetes operator manages it: change its KafkaTopic")
		must(t, errors.Join(same(err != nil, true), same(c.config("orders", "retention.ms"), "123456789")))
	}
	refusal, _ := try(t, "topic", "delete", "orders", "-b", c.address)
	contains(t, refusal, "the Kubernetes operator would create it again")
	moldau(t, "config", "alter", "broker", "--delete", marker, "-b", c.address)
	contains(t, moldau(t, "apply", "-f", files, "--yes", "-b", c.address), "1 updated")
}
