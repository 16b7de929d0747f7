package security

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// Tenants runs a tenant that tries to exceed its limits.
func Tenants() harness.Scenario {
	return harness.Scenario{
		Name: "tenants", Libraries: true,
		About: "a tenant creates topics and writes while nodes are killed: it stays within its limits on partitions and storage, and no write below the limit is rejected",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 3, 2), Net: draws.LAN(d.Rand), Faults: d.Swarm("kill", "kill-at", "stop", "power"), Resettle: draws.ClusterSettings,
				Clients: draws.Clients(d.Rand, draws.Writer),
				Script:  exceedLimits,
			}
		},
	}
}

const (
	tenantPartitions = 7
	tenantBytes      = 120_000
	tenantRecord     = 1000 // bytes
	tenantPause      = 100 * time.Millisecond
	// tenantExcess is how far the tenant may exceed its storage limit: ten seconds of its writes.
	// Each restart can add a few seconds, because the broker starts without an estimate.
	tenantExcess = int64(10*time.Second/tenantPause) * tenantRecord
)

func exceedLimits(s *harness.Stage) {
	g := &greedyTenant{seeds: harness.Seeds(s)}
	desk := s.World.AddHost("u1", g.run)
	harness.StartHosts(desk)
	<-s.Stop
	harness.StopHosts(s, 2*time.Minute, desk)
	s.World.Trace(desk.Name, fmt.Sprintf("%d partitions created, %d bytes stored, %d writes rejected", g.partitions, g.stored, g.rejected))
	s.Leave(history.Leftover{What: "partitions of a tenant", Count: g.partitions, Allowed: tenantPartitions})
	s.Leave(history.Leftover{What: "bytes of a tenant", Count: g.stored, Allowed: tenantBytes + tenantExcess})
	s.Leave(history.Leftover{What: "writes that were rejected below a tenant's storage limit", Count: g.rejectedEarly})
}

// greedyTenant creates a tenant, and then keeps creating topics for it and writing to them.
type greedyTenant struct {
	seeds []string
	on    world.Seams

	partitions, stored      int64 // acknowledged
	sent                    int64 // bytes that may have been stored
	rejected, rejectedEarly int64
}

func (g *greedyTenant) run(ctx context.Context, on world.Seams) error {
	g.on = on
	client := hosted.Client(on, g.seeds,
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RecordDeliveryTimeout(ruledWait), kgo.RequestTimeoutOverhead(ruledWait),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.MetadataMinAge(tenantPause))
	defer client.Close()
	definition := []kadm.AlterConfig{
		{Name: tenant.Prefix, Value: kadm.StringPtr("team.")},
		{Name: tenant.MaxPartitions, Value: kadm.StringPtr(strconv.Itoa(tenantPartitions))},
		{Name: tenant.MaxBytes, Value: kadm.StringPtr(strconv.Itoa(tenantBytes))},
	}
	for admin.NewClient(client, ruledWait).AlterTenant(ctx, "team", definition, false) != nil {
		if !on.Clock.Sleep(tenantPause, ctx.Done()) {
			return nil
		}
	}
	topic := ""
	for n := 0; on.Clock.Sleep(tenantPause, ctx.Done()); n++ {
		if topic == "" || n%20 == 0 {
			name := fmt.Sprint("team.", n)
			if _, err := kadm.NewClient(client).CreateTopic(ctx, 3, 3, nil, name); err == nil {
				if g.partitions += 3; topic == "" {
					topic = name
				}
			}
		}
		if topic != "" {
			g.write(ctx, client, topic)
		}
	}
	return nil
}

func (g *greedyTenant) write(ctx context.Context, client *kgo.Client, topic string) {
	const batchOverhead = 100 // an upper bound
	switch err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: make([]byte, tenantRecord)}).FirstErr(); {
	case err == nil:
		g.stored += tenantRecord
	case errors.Is(err, kerr.PolicyViolation):
		g.rejected++
		if g.sent < tenantBytes {
			g.rejectedEarly++
			g.on.Trace(fmt.Sprintf("a write was rejected after only %d bytes", g.sent))
		}
		return
	}
	g.sent += tenantRecord + batchOverhead
}
