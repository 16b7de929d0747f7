package services

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/registry/resolver"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

const validatedTopic = "validated"

// SchemaValidation uses each schema immediately before and after its registration.
func SchemaValidation() harness.Scenario {
	return harness.Scenario{
		Name: "schema-validation", Libraries: true,
		About: "a producer uses schemas just before and after their registration, while brokers fail: a topic with schema validation stores all valid records in order, and no others",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			draws.Cleaning(d.Rand, nodes)
			for i := range nodes {
				nodes[i].Schemas = resolver.Topic
			}
			return servicePlan(d, nodes, draws.ClusterSettings, produceWithSchemas)
		},
	}
}

func produceWithSchemas(s *harness.Stage) {
	user := &schemaUser{draw: rand.New(rand.NewPCG(s.Rand.Uint64(), 0))}
	user.seeds = harness.Seeds(s)
	hosts := []*world.Host{
		s.World.AddHost("u1", user.run),
		s.World.AddHost("r1", func(ctx context.Context, on world.Seams) error { return runRegistry(ctx, on, user.seeds) }),
	}
	harness.StartHosts(hosts...)
	for s.Next(s.Between(8*time.Second, 20*time.Second)) {
		disruptHost(s, hosts[1])
	}
	harness.StopHosts(s, 5*time.Minute, hosts...)
	s.World.Trace("u1", fmt.Sprintf("%d valid records acknowledged, %d invalid records rejected", user.acknowledged, user.rejected))
	s.Leave(history.Leftover{What: "valid records that were rejected", Count: user.validRejected})
	s.Leave(history.Leftover{What: "invalid records that were acknowledged", Count: user.invalidAccepted})
	s.Leave(history.Leftover{What: "validated records at unexpected offsets", Count: user.misplaced})
	s.Leave(history.Leftover{What: "validated records without a result", Count: user.outstanding})
}

// schemaUser is the only producer of a partition, so its valid records must receive consecutive offsets.
type schemaUser struct {
	seeds []string
	draw  *rand.Rand

	mu                                        sync.Mutex
	acknowledged, rejected, outstanding       int64
	validRejected, invalidAccepted, misplaced int64
}

func (u *schemaUser) run(ctx context.Context, on world.Seams) error {
	client := hosted.Client(on, u.seeds,
		kgo.MetadataMinAge(100*time.Millisecond), kgo.DefaultProduceTopic(validatedTopic), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0))
	defer client.Close()
	configs := map[string]*string{
		schemaapi.ValueProperty: new("true"), schemaapi.PayloadProperty: new("true"), "min.insync.replicas": new("2"), "moldau.durability": new("sync"),
	}
	for on.Clock.Sleep(100*time.Millisecond, ctx.Done()) {
		if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, 3, configs, validatedTopic); err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			break
		}
	}
	registry := &registrar{dial: &http.Transport{DialContext: on.Net.Dial}}
	defer registry.dial.CloseIdleConnections()
	for n := 0; on.Clock.Sleep(100*time.Millisecond, ctx.Done()); n++ {
		text := fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"b","type":"boolean"}]}`, n)
		var response struct{ ID uint32 }
		register := func(subject string) bool {
			status, err := registry.request(ctx, shortTimeout, http.MethodPost, fmt.Sprintf("http://r1:%d/subjects/%s/versions", registryPort, subject), text, &response)
			return err == nil && status == http.StatusOK
		}
		if !register("other") {
			continue
		}
		value := append(binary.BigEndian.AppendUint32([]byte{0}, response.ID), 1)
		u.produce(on, client, value, false, u.draw.IntN(2))
		if register(validatedTopic + "-value") {
			u.produce(on, client, value, true, 1+u.draw.IntN(6))
			u.produce(on, client, value[:u.draw.IntN(len(value))], false, u.draw.IntN(2))
		}
	}
	return nil
}

// produce sends copies of a value in pipelined batches, and checks their results.
func (u *schemaUser) produce(on world.Seams, client *kgo.Client, value []byte, valid bool, copies int) {
	var results sync.WaitGroup
	defer results.Wait()
	results.Add(copies)
	u.outstanding += int64(copies)
	for range copies {
		client.Produce(on.Life, &kgo.Record{Value: value}, func(r *kgo.Record, err error) {
			defer results.Done()
			if problem := u.check(r, valid, err); problem {
				on.Trace(fmt.Sprintf("value %x, valid %t: offset %d, error %v", value, valid, r.Offset, err))
			}
		})
		on.Clock.Sleep(200*time.Microsecond, on.Life.Done())
	}
}

func (u *schemaUser) check(r *kgo.Record, valid bool, err error) (problem bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return false
	}
	u.outstanding--
	switch rejected := errors.Is(err, kerr.InvalidRecord); {
	case rejected && valid:
		u.validRejected++
	case rejected:
		u.rejected++
		return false
	case err != nil: // such as a timestamp that a skewed clock rejects
	case !valid:
		u.invalidAccepted++
	case r.Offset != u.acknowledged:
		u.misplaced++
		u.acknowledged = r.Offset + 1
	default:
		u.acknowledged++
		return false
	}
	return true
}
