package leader

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

const rejected = "Offset rejected by client."

// letter formats a dead letter with the headers of KIP-1191.
func letter(copied string, offset, count int, message string) string {
	return fmt.Sprintf("%s __dlq.errors.topic=jobs __dlq.errors.partition=0 __dlq.errors.offset=%d __dlq.errors.group=g __dlq.errors.delivery.count=%d __dlq.errors.message=%s",
		copied, offset, count, message)
}

// The headers that identify a record without a copy.
var topicID = " __dlq.errors.moldau.topic.id=" + jobs.Topic.String()

const stamp = " __dlq.errors.moldau.timestamp=946684800000"

func (w *world) wantLetters(want ...string) {
	w.t.Helper()
	w.pass(0)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Equal(w.letters, want) {
		w.t.Errorf("dead letters:\n%s\nwant:\n%s", strings.Join(w.letters, "\n"), strings.Join(want, "\n"))
	}
}

// TestDeadLetters checks the dead letters of rejected records and of a record that reaches the
// delivery limit. A copy omits the headers of an earlier dead letter and must fit into the topic.
func TestDeadLetters(t *testing.T) {
	run(t, config.Map{"errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true", "share.delivery.count.limit": "2"}, func(w *world) {
		w.createTopic("dlq.jobs", 2)
		w.configure(metaimage.ResourceTopic, "dlq.jobs", config.Map{"errors.deadletterqueue.group.enable": "true", "max.message.bytes": "400"})
		a := w.open("a")
		w.produce("k=v", "accepted", "__dlq.errors.group=old", strings.Repeat("v", 400), "flaky")
		w.wantFetch(a, "0-4#1")
		w.wantAck(a, acks(0, window.Reject, window.Accept, window.Reject, window.Reject, window.Release), kafka.ErrNone)
		w.wantFetch(a, "4-4#2")
		w.wantAck(a, acks(4, window.Release), kafka.ErrNone)
		w.wantLetters(
			letter(`"k=v" k=v`, 0, 1, rejected),
			letter(`"__dlq.erro"`, 2, 1, rejected),
			letter(`""`, 3, 1, rejected+" The record was too large to copy.")+topicID+stamp,
			letter(`"flaky"`, 4, 2, "Offset delivery count exceeded the threshold."),
		)
		w.wantStoredStart(5)
	})
}

// TestDeadLetterWaitsForTopic checks that a dead letter is written only to a topic that has the
// broker's prefix and allows dead letters. Until then it waits, and other records are delivered.
func TestDeadLetterWaitsForTopic(t *testing.T) {
	allow := config.Map{"errors.deadletterqueue.group.enable": "true"}
	for name, c := range map[string]struct {
		topic      string
		properties config.Map // nil if the topic does not exist
	}{"missing": {"dlq.a", nil}, "not allowed": {"dlq.a", config.Map{}}, "wrong prefix": {"orders", allow}} {
		t.Run(name, func(t *testing.T) {
			run(t, config.Map{"errors.deadletterqueue.topic.name": c.topic}, func(w *world) {
				if c.properties != nil {
					w.createTopic(c.topic, 2)
					w.configure(metaimage.ResourceTopic, c.topic, c.properties)
				}
				a := w.open("a")
				w.produce("0")
				w.wantFetch(a, "0-0#1")
				w.wantAck(a, acks(0, window.Reject), kafka.ErrNone)
				w.produce("1")
				w.wantFetch(a, "1-1#1")
				w.pass(2 * time.Second)
				w.wantLetters()
				w.wantStoredStart(0)
				w.wantEvents("dead-letters-failed [target=" + c.topic)

				w.deleteRecords(1) // a dead letter does not need its record
				w.createTopic("dlq.b", 2)
				w.configure(metaimage.ResourceTopic, "dlq.b", allow)
				w.configure(metaimage.ResourceGroup, "g", config.Map{"errors.deadletterqueue.topic.name": "dlq.b"})
				w.pass(deadLetterRetryMax)
				w.wantLetters(letter(`""`, 0, 1, rejected) + topicID)
				w.wantStoredStart(1)
				w.wantEvents("dead-letters-resumed")
			})
		})
	}
}

// A broker of version 0.5.0 would serve a copy to a user who may not read its source.
func TestDefaultCopiesWaitForClusterLevel(t *testing.T) {
	run(t, nil, func(w *world) {
		w.configure(metaimage.ResourceBroker, "", config.Map{"moldau.share.dead.letters.enable": "true"})
		w.createTopic("jobs-share-dlq", 2)
		w.configure(metaimage.ResourceTopic, "jobs-share-dlq", config.Map{deadLetterProperty: "true"})
		a := w.open("a")
		w.produce("0", "1", "2")
		w.wantFetch(a, "0-2#1")
		reject := func(offset int64) {
			w.wantAck(a, acks(offset, window.Reject), kafka.ErrNone)
			w.pass(0)
		}
		reject(0)
		w.apply(metaimage.Level(clusterlevel.Version06).Record(metaimage.LevelNewest.MetadataVersion()))
		reject(1)
		w.configure(metaimage.ResourceGroup, "g", config.Map{"errors.deadletterqueue.copy.record.enable": "false"})
		reject(2)
		bare := func(offset int) string { return letter(`""`, offset, 1, rejected) + topicID + stamp }
		w.wantLetters(bare(0), letter(`"1"`, 1, 1, rejected), bare(2))
	})
}

// The leader of the topic can reject a batch that this broker's settings allow.
func TestDeadLettersFitLeadersLimit(t *testing.T) {
	group := config.Map{
		"errors.deadletterqueue.topic.name": "dlq.a", "errors.deadletterqueue.copy.record.enable": "true",
	}
	run(t, group, func(w *world) {
		w.createTopic("dlq.a", 2)
		w.configure(metaimage.ResourceTopic, "dlq.a", config.Map{deadLetterProperty: "true"})
		w.batchBytesMax = 1000
		a := w.open("a")
		w.produce(strings.Repeat("v", 1000), strings.Repeat("v", 600), strings.Repeat("v", 600))
		w.wantFetch(a, "0-2#1")
		w.wantAck(a, acks(0, window.Reject, window.Reject, window.Reject), kafka.ErrNone)
		w.wantLetters(letter(`""`, 0, 1, rejected+" The record was too large to copy.")+topicID+stamp,
			letter(`"vvvvvvvvvv"`, 1, 1, rejected), letter(`"vvvvvvvvvv"`, 2, 1, rejected))
	})
}

// withDefaultLetters enables the default dead letters at the level that copies records.
func (w *world) withDefaultLetters(topic string, properties config.Map) {
	w.configure(metaimage.ResourceBroker, "", config.Map{"moldau.share.dead.letters.enable": "true"})
	w.apply(metaimage.Level(clusterlevel.Version06).Record(metaimage.LevelNewest.MetadataVersion()))
	w.createTopic(topic, 2)
	properties[deadLetterProperty] = "true"
	w.configure(metaimage.ResourceTopic, topic, properties)
}

// By default, a large record is compressed. If that is not enough, it waits until the topic accepts it.
func TestDefaultLettersKeepLargeRecords(t *testing.T) {
	run(t, nil, func(w *world) {
		w.withDefaultLetters("jobs-share-dlq", config.Map{"max.message.bytes": "1000"})
		noise := make([]byte, 2000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		a := w.open("a")
		w.produce(strings.Repeat("v", 5000), "0123456789"+hex.EncodeToString(noise), "small")
		w.wantFetch(a, "0-2#1")
		w.wantAck(a, acks(0, window.Reject, window.Reject, window.Reject), kafka.ErrNone)
		w.pass(2 * time.Second)
		compressed := letter(`"vvvvvvvvvv"`, 0, 1, rejected)
		w.wantLetters(compressed)
		w.wantEvents("dead-letters-failed [target=jobs-share-dlq")

		w.configure(metaimage.ResourceTopic, "jobs-share-dlq", config.Map{"max.message.bytes": "10000"})
		w.pass(deadLetterRetryMax)
		w.wantLetters(compressed, letter(`"0123456789"`, 1, 1, rejected), letter(`"small"`, 2, 1, rejected))
		w.wantStoredStart(3)
		w.wantEvents("dead-letters-resumed")
	})
}

// A source whose name the dead-letter topic cannot have needs a decision about copies.
func TestDefaultLettersOfUnusualNames(t *testing.T) {
	run(t, nil, func(w *world) {
		w.withDefaultLetters("jobs-share-dlq", config.Map{})
		undecided := w.s.settingsOf("g")
		w.configure(metaimage.ResourceGroup, "g", config.Map{copyProperty: "true"})
		for _, name := range []string{"__jobs", strings.Repeat("j", 240)} {
			p := &partition{s: w.s, topic: name}
			if _, err := p.copyRule(undecided); err == nil || !strings.Contains(err.Error(), copyProperty) {
				t.Errorf("%s without a decision: %v", name, err)
			}
			if rule, err := p.copyRule(w.s.settingsOf("g")); rule != copyFitting || err != nil {
				t.Errorf("%s with a decision: %v, %v", name, rule, err)
			}
		}
	})
}
