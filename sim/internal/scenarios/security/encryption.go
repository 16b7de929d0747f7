package security

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/scenarios/general"
	"github.com/moldau/moldau/sim/internal/scenarios/groups"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/scenarios/storage"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/world"
)

// Encrypted runs the plan of another scenario on encrypted nodes, while an operator changes the keys.
func Encrypted() harness.Scenario {
	return harness.Scenario{
		Name: "encryption", Libraries: true,
		About: "encrypted nodes fail while keys are rotated, logs rewritten, topics shredded and old master keys destroyed: " +
			"no plaintext or key reaches a disk, no nonce is reused, and no record is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			g := harness.Generator{Draw: d, Plan: draws.OneOf(d.Rand, general.Cluster, storage.CompactedReplicas, storage.CompactedReplicas, producers.Transactions, groups.Shares)().Plan(d)}
			Encrypt(&g)
			return g.Plan
		},
	}
}

// Encrypt gives the nodes a master key, sometimes only during the run, and adds an operator who changes the keys.
func Encrypt(g *harness.Generator) *KeyOperator {
	o := &KeyOperator{Server: &secrets.Server{}}
	o.enabled.Store(g.Rand.IntN(4) > 0)
	g.Secrets = &secrets.Checker{Server: o.Server, Mixed: !o.enabled.Load()}
	for i := range g.Nodes {
		g.Nodes[i].MasterKey = o.masterKey
	}
	g.AddScript("keys", o.script)
	return o
}

// KeyOperator changes the keys of a cluster.
type KeyOperator struct {
	Server  *secrets.Server
	enabled atomic.Bool // nodes that start get the master key
	seeds   []string
	rand    *rand.Rand

	on     world.Seams
	client *kgo.Client
	topics int // the number of the operator's own topics
}

func (o *KeyOperator) masterKey() broker.MasterKey {
	if o.enabled.Load() {
		return o.Server
	}
	return nil
}

func (o *KeyOperator) script(s *harness.Stage) {
	if !o.enabled.Load() { // the other faults restart the nodes
		s.World.Sleep(s.Between(time.Second, 10*time.Second), s.Stop)
		s.World.Trace("inject", "encryption: nodes that start get the master key")
		o.enabled.Store(true)
	}
	o.seeds = harness.Seeds(s)
	o.rand = s.World.Streams().Stream("keys")
	desk := s.World.AddHost("keys", o.run)
	harness.StartHosts(desk)
	for s.Next(s.Between(5*time.Second, 30*time.Second)) {
		s.World.Trace("inject", "encryption: the key server is down")
		o.Server.SetDown(true)
		s.World.Sleep(s.Between(100*time.Millisecond, 4*time.Second), s.Stop)
		o.Server.SetDown(false)
	}
	harness.StopHosts(s, 2*time.Minute, desk)
}

func (o *KeyOperator) run(ctx context.Context, on world.Seams) error {
	o.on = on
	o.client = hosted.Client(on, o.seeds,
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RecordDeliveryTimeout(ruledWait), kgo.RequestTimeoutOverhead(ruledWait), kgo.RequestRetries(1),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))
	defer o.client.Close()
	for on.Clock.Sleep(time.Duration(200+o.rand.IntN(2000))*time.Millisecond, ctx.Done()) {
		brokers, err := admin.NewClient(o.client, ruledWait).KeyBrokers(ctx)
		if err == nil {
			o.step(ctx, draws.OneOf(o.rand, brokers...))
		}
	}
	return nil
}

// step starts one random operation. Any of them may fail.
func (o *KeyOperator) step(ctx context.Context, b admin.KeyBroker) {
	if status, err := b.Status(ctx); err == nil && len(status.Waiting) == 0 && len(status.RetiredMasterKeys) > 0 {
		o.on.Trace(fmt.Sprint("destroying ", status.RetiredMasterKeys))
		o.Server.Destroy(status.RetiredMasterKeys...)
	}
	operation, topic := draws.OneOf(o.rand, encryption.RotateRing, encryption.RotateTopics, encryption.RotateTopic, encryption.Rewrite, encryption.Rewrite, encryption.Shred), ""
	switch operation {
	case encryption.RotateRing:
		o.Server.AddKey()
	case encryption.RotateTopic:
		topic = "__consumer_offsets"
	case encryption.Shred:
		topic = o.plant(ctx)
		o.on.Clock.Sleep(harness.ScanEvery, ctx.Done()) // so that a scan finds the topic's key
		kadm.NewClient(o.client).DeleteTopic(ctx, topic)
	}
	o.on.Trace(fmt.Sprintf("%s %s on broker %d: %v", operation, topic, b.ID, b.Start(ctx, operation, topic, false)))
	if operation == encryption.Shred {
		o.plant(ctx) // this topic may start with a key that shredding must keep
	}
}

// plant creates a topic, and puts the planted text into a record and into the metadata.
func (o *KeyOperator) plant(ctx context.Context) (topic string) {
	o.topics++
	topic = fmt.Sprint("secret-", o.topics)
	client := kadm.NewClient(o.client)
	if _, err := client.CreateTopic(ctx, 1, 3, nil, topic); err == nil {
		o.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(secrets.Planted)})
		client.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: kadm.StringPtr(secrets.Planted)}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(1e9 + o.topics)}},
		}})
	}
	return topic
}
