package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror"
)

const upgradeStep = "upgrade the cluster to 0.5.0 and run 'moldau cluster finalize', or stop all nodes"

// oldCluster is a fake of a cluster whose upgrade to version 0.5.0 is not finalized.
type oldCluster struct {
	*kfake.Cluster
	address string
	level   atomic.Int32
	changes atomic.Int32 // the requests that would store something
}

func newOldCluster(t *testing.T) *oldCluster {
	c := &oldCluster{Cluster: fakeCluster(t, 1)}
	c.address = c.ListenAddrs()[0]
	c.level.Store(clusterlevel.Version05 - 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	changing := []kmsg.Key{
		kmsg.Produce, kmsg.CreateTopics, kmsg.DeleteRecords, kmsg.IncrementalAlterConfigs, kmsg.InitProducerID,
		kmsg.OffsetCommit, kmsg.CreateACLs,
	}
	c.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		switch req := req.(type) {
		case *kmsg.ApiVersionsRequest:
			resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
			resp.ApiKeys = versions.ApiKeys
			resp.UnknownTags.Set(extension.TagLevel, []byte{0, byte(c.level.Load())})
			return resp, nil, extension.Has(&req.UnknownTags, extension.TagLevel)
		case *kmsg.UpdateFeaturesRequest:
			c.level.Store(int32(req.FeatureUpdates[0].MaxVersionLevel))
			return req.ResponseKind(), nil, true
		}
		if slices.Contains(changing, kmsg.Key(req.Key())) {
			c.changes.Add(1)
		}
		return nil, nil, false
	})
	return c
}

func propertiesOf(lines ...string) (all []properties.Property) {
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		all = append(all, properties.Property{Name: name, Value: value})
	}
	return all
}

// expectStop checks that a service exits with the upgrade step, and has not changed the cluster.
func (c *oldCluster) expectStop(t *testing.T, def *service.Definition, settings *service.Settings) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := service.Run(ctx, def, settings, service.Edges{
		Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{},
		Dial: new(net.Dialer).DialContext, ReadFile: os.ReadFile, Getenv: func(string) string { return "" },
		Listen: func(string) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
		Logger: slog.New(slog.DiscardHandler), Hostname: "localhost",
	})
	if !errors.Is(err, clusterlevel.ErrTooOld) {
		t.Fatalf("got the error %v", err)
	}
	if !strings.Contains(err.Error(), upgradeStep) || !strings.Contains(err.Error(), c.address) {
		t.Errorf("the error does not name the cluster and the step: %v", err)
	}
	if n := c.changes.Load(); n > 0 {
		t.Errorf("the service has sent %d changes", n)
	}
}

func TestServicesStopAtALowLevel(t *testing.T) {
	standalone := new(connect.Standalone).Service()
	for _, def := range append(services(), standalone) {
		t.Run(def.Name, func(t *testing.T) {
			c := newOldCluster(t)
			given := []string{"bootstrap.servers=" + c.address, "source.bootstrap.servers=" + c.address}
			for _, row := range def.Settings {
				if strings.HasSuffix(row.Name, ".url") && row.Name != def.URLSetting { // never a default port
					given = append(given, row.Name+"=http://"+c.address)
				}
			}
			settings, _, err := service.Load(&def, propertiesOf(given...))
			if err != nil {
				t.Fatal(err)
			}
			c.expectStop(t, &def, settings)
		})
	}
	t.Run("mirrormaker", func(t *testing.T) {
		source, target := newOldCluster(t), newOldCluster(t)
		def, settings, _, err := mirror.LoadMaker(propertiesOf("clusters=a,b", "a->b.enabled=true",
			"a.bootstrap.servers="+source.address, "b.bootstrap.servers="+target.address), nil)
		if err != nil {
			t.Fatal(err)
		}
		target.expectStop(t, def, settings)
	})
}

func TestCommandsAtALowLevel(t *testing.T) {
	c := newOldCluster(t)
	expect := func(line, want string) {
		t.Helper()
		got := invoke(map[string]string{"MOLDAU_BROKERS": c.address}, "", split(line)...)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	expect("topic purge docker-connect-configs", upgradeStep)
	expect("mirror status", upgradeStep)
	expect("cluster status", "1 of 1 brokers in service")
	expect("cluster finalize", "finalized level 4") // the nodes of such a cluster do not support a higher level
	expect("topic list", "PARTITIONS")
}
