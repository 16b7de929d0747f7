package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
)

func TestUnknownFlagHints(t *testing.T) {
	for line, want := range map[string]string{
		"topic create t --replication-factor 3": "; use --replicas\nstderr: Try 'moldau topic create --help'.",
		"topic create --topic t":                "; the topic is an argument, as in moldau topic create TOPIC...",
		"group describe --group=g":              "; the group is an argument",
		"topic --list":                          "; use moldau topic list",
		"topic create t --partitons 3":          "; did you mean --partitions?",
		"consume t --from-beginning":            "; use --offset start",
		"consume t --max-messages 1":            "; use --num",
		"produce t --broker-list b":             "; use --brokers",
		"produce t --property parse.key=true":   "; use --key-separator",
		"group reset g --execute":               "unless you pass --dry-run",
		"topic list --max-messages 1":           "unknown flag: --max-messages\n",
	} {
		if got := invoke(nil, "", split(line)...); !strings.Contains(got, want) || !strings.HasSuffix(got, "exit 2\n") {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestWritesToAMirrorTopicNameTheCause(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.expect("created topic m: 1 partition, 1 replica\n", "", split("topic create m -c moldau.mirror.state=starting -c moldau.mirror.source=a/b/c")...)
	client, err := kgo.NewClient(kgo.SeedBrokers(n.kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "m"}).FirstErr()
	if err == nil {
		t.Fatal("the mirror topic accepted a record")
	}
	for _, got := range []string{
		n.cli("x\n", "produce", "m"),
		n.cli("", "topic", "purge", "m"),
		admin.NewClient(client, time.Minute).ExplainProduce(t.Context(), "m", err).Error(),
	} {
		if !strings.Contains(got, "topic m is a read-only mirror topic") || strings.Contains(got, "tenant") {
			t.Errorf("got %s", got)
		}
	}
}

func TestDeliveryCountOfDecodedRecords(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.cli("", "topic", "create", "jobs")
	n.cli("job\n", "produce", "jobs")
	// The record has no schema ID, so the consumer does not contact the registry.
	n.expect("job 1\n", "", "consume", "jobs", "--share", "-n", "1", "--registry", "http://"+n.http, "--output", `%v %c\n`)
}
